package callout_test

import (
	"context"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/broker/callout"
	"github.com/cotalctl/cotalctl/internal/dev/test/calloutserver"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const patience = natstest.Patience

func next[T any](t *testing.T, c <-chan T) (value T) {
	t.Helper()
	select {
	case value = <-c:
	case <-time.After(patience):
		t.Fatal("nothing arrived")
	}
	return value
}

type rig struct {
	*calloutserver.Setup
	t       *testing.T
	server  *server.Server
	reasons chan string // the refusal reason of each login; "" if admitted
}

func newRig(t *testing.T, operatorMode bool, edits ...func(*server.Options)) *rig {
	r := &rig{Setup: calloutserver.New(operatorMode, "shop", "one", "app"), t: t, reasons: make(chan string, 100)}
	r.server = must.Get(r.Start(edits...))
	t.Cleanup(r.server.Shutdown)
	return r
}

func bothModes(t *testing.T, test func(*testing.T, *rig), edits ...func(*server.Options)) {
	t.Parallel()
	for name, operatorMode := range map[string]bool{"operator": true, "configuration": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, newRig(t, operatorMode, edits...))
		})
	}
}

// patient keeps a server from ending a login that is slow only because the machine is busy.
func patient(o *server.Options) {
	o.AuthTimeout = patience.Seconds()
	o.DisableShortFirstPing = true
}

func (r *rig) connect() *nats.Conn {
	conn := must.Get(natstest.Dial(r.server.ClientURL(), r.Keys.Login(), nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})))
	r.t.Cleanup(conn.Close)
	return conn
}

// config fills the unset fields of c with working values.
func (r *rig) config(c callout.Config) callout.Config {
	c.SignerSeed, c.CurveSeed = []byte(r.Keys.Callout.Seed), []byte(r.Keys.Curve)
	if r.Keys.OperatorMode() {
		c.Account = r.Keys.Callout.Account
	}
	if c.Handler == nil {
		c.Handler = r.admit
	}
	if c.Observe == nil {
		c.Observe = func(o callout.Outcome) {
			if o.Refusal == nil {
				o.Refusal = &callout.Refusal{}
			}
			r.reasons <- o.Refusal.Reason
		}
	}
	return c
}

func (r *rig) serve(c callout.Config) *callout.Service {
	return must.Get(callout.Start(r.connect(), r.config(c)))
}

func (r *rig) sign(claims *jwt.UserClaims) string {
	signer := r.Keys.Accounts["app"]
	if r.Keys.OperatorMode() {
		claims.IssuerAccount = signer.Account
	} else {
		claims.Audience = signer.Account
	}
	return must.Get(claims.Encode(must.Get(nkeys.FromSeed([]byte(signer.Seed)))))
}

func (r *rig) admit(_ context.Context, request *jwt.AuthorizationRequest) (callout.Grant, error) {
	return callout.Grant{JWT: r.sign(jwt.NewUserClaims(request.UserNkey))}, nil
}

func (r *rig) login(token string) error {
	conn, err := r.Login(r.server.ClientURL(), token)
	conn.Close()
	return err
}

// expect logs in and checks the outcome. A refusal must arrive before the server's timeout and must not reveal its reason to the client.
func (r *rig) expect(token, reason string) {
	r.t.Helper()
	began := time.Now()
	err := r.login(token)
	if (err == nil) != (reason == "") || err != nil && err.Error() != "nats: Authorization Violation" {
		r.t.Errorf("%s: the client got %v, want the outcome %q", token, err, reason)
	}
	if took := time.Since(began); took.Seconds() >= must.Get(r.server.Varz(nil)).AuthTimeout {
		r.t.Errorf("%s: took %s, want less than the server's timeout", token, took)
	}
	if got := next(r.t, r.reasons); got != reason {
		r.t.Errorf("%s: got reason %q, want %q", token, got, reason)
	}
}

func (r *rig) drain(s *callout.Service) {
	r.t.Helper()
	if err := s.Drain(); err != nil || s.Ready() || len(r.reasons) > 0 {
		r.t.Errorf("drain: got %v, ready %t and %d more outcomes, want none of them", err, s.Ready(), len(r.reasons))
	}
}
