package callout_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/callout"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

func TestHandlerFailures(t *testing.T) {
	const maxPayload = 16 << 10 // on a busy machine, sealing the default megabyte outlasts the login
	bothModes(t, func(t *testing.T, r *rig) {
		s := r.serve(callout.Config{Timeout: time.Hour, Handler: func(ctx context.Context, q *jwt.AuthorizationRequest) (callout.Grant, error) {
			grant, err := r.admit(ctx, q)
			switch q.ConnectOptions.Token {
			case "refusal":
				err = &callout.Refusal{Reason: "mine"}
			case "error":
				err = errors.New("broken")
			case "panic":
				panic("broken")
			case "nothing":
				grant.JWT = ""
			case "huge":
				grant.JWT = strings.Repeat("x", maxPayload)
			case "stuck":
				<-t.Context().Done()
			}
			return grant, err
		}})
		for token, reason := range map[string]string{"refusal": "mine", "error": "internal", "panic": "internal", "nothing": "internal",
			"huge": "not_sent", "stuck": "timeout"} {
			r.expect(token, reason)
			r.expect("good", "")
		}
		r.drain(s)
	}, func(o *server.Options) { o.MaxPayload = maxPayload })
}

func TestBounds(t *testing.T) {
	t.Parallel()
	r, release := newRig(t, false), make(chan struct{})
	var calls atomic.Int32
	s := r.serve(callout.Config{Workers: 1, Queue: 1, Timeout: 500 * time.Millisecond,
		Handler: func(ctx context.Context, q *jwt.AuthorizationRequest) (callout.Grant, error) {
			calls.Add(1)
			<-release
			return r.admit(ctx, q)
		}})
	r.expect("stuck", "timeout")
	var clients sync.WaitGroup
	for range 10 {
		clients.Go(func() { r.expect("waiting", "overloaded") })
	}
	clients.Wait()
	if calls.Load() != 1 || s.Healthy() {
		t.Errorf("with the only worker stuck: got %d calls and healthy %t, want 1 and false", calls.Load(), s.Healthy())
	}
	close(release)
	r.expect("good", "")
	if !s.Ready() {
		t.Error("not ready after the worker came back")
	}
	r.drain(s)
}

func TestStartWithoutPermission(t *testing.T) {
	r := newRig(t, false, func(o *server.Options) {
		for _, user := range o.Nkeys {
			user.Permissions = &server.Permissions{Subscribe: &server.SubjectPermission{Deny: []string{">"}}}
		}
	})
	if _, err := callout.Start(r.connect(), r.config(callout.Config{})); !errors.Is(err, nats.ErrPermissionViolation) {
		t.Errorf("got %v, want a permission violation", err)
	}
}

// load logs in from 8 clients until stop is called, which returns the number of refusals.
func (r *rig) load() (stop func() int) {
	ctx, cancel := context.WithCancel(r.t.Context())
	var clients sync.WaitGroup
	var refused atomic.Int32
	for range 8 {
		clients.Go(func() {
			for ctx.Err() == nil {
				if err := r.login("good"); err != nil {
					r.t.Log(err)
					refused.Add(1)
				}
			}
		})
	}
	return func() int {
		cancel()
		clients.Wait()
		return int(refused.Load())
	}
}

// busyInstance starts an instance and returns once it has answered ten logins.
func (r *rig) busyInstance() (*callout.Service, *nats.Conn) {
	var answered atomic.Int32
	conn, busy := r.connect(), make(chan struct{})
	s := must.Get(callout.Start(conn, r.config(callout.Config{Timeout: patience, Observe: func(callout.Outcome) {
		if answered.Add(1) == 10 {
			close(busy)
		}
	}})))
	next(r.t, busy)
	return s, conn
}

func TestDrainUnderLoad(t *testing.T) {
	bothModes(t, func(t *testing.T, r *rig) {
		r.serve(callout.Config{Timeout: patience, Observe: func(callout.Outcome) {}})
		stop := r.load()
		for range 3 {
			s, conn := r.busyInstance()
			r.drain(s)
			if n := conn.NumSubscriptions(); n != 0 {
				t.Errorf("got %d subscriptions after the drain", n)
			}
			conn.Close()
		}
		if refused := stop(); refused != 0 {
			t.Errorf("got %d refusals, want none", refused)
		}
	}, patient)
}
