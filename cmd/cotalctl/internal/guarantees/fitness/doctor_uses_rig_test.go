//go:build integration

package fitness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// longSubject has 8 tokens, which is more than any inbox has.
const longSubject = "alerts.eu.de.berlin.shop.floor.till.open"

// webPolicy has one profile, whose user is web.one. Its inbox is the same whether or not its lines have {user}.
func webPolicy(stores, lines string) string {
	return stores + "\nprofiles: {web: {params: {user: token}, " + lines + "}}\nusers: {web: [one]}"
}

// profileCall is something that a line of a profile allows.
type profileCall func(context.Context, jetstream.JetStream) error

// runCalls returns the first error, which may be one that the server has sent on its own.
func runCalls(ctx context.Context, nc *nats.Conn, calls ...profileCall) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	nc.SetErrorHandler(func(*nats.Conn, *nats.Subscription, error) { cancel() })
	js, err := jetstream.New(nc)
	if err != nil {
		return err
	}
	return callAll(calls...)(ctx, js)
}

func callAll(calls ...profileCall) profileCall {
	return func(ctx context.Context, js jetstream.JetStream) error {
		for _, call := range calls {
			err := call(ctx, js)
			if err == nil {
				err = js.Conn().FlushWithContext(ctx)
			}
			if err := cmp.Or(js.Conn().LastError(), err); err != nil {
				return err
			}
		}
		return nil
	}
}

func callPublish(subject string, size int) profileCall {
	return func(_ context.Context, js jetstream.JetStream) error {
		return js.Conn().Publish(subject, make([]byte, size))
	}
}

func callSubscribe(subject string) profileCall {
	return func(_ context.Context, js jetstream.JetStream) error {
		_, err := js.Conn().SubscribeSync(subject)
		return err
	}
}

// callHear waits for a message of another client. That repeats it, because a subscription takes a moment to reach another server.
func callHear(filter string, from *nats.Conn, subject string) profileCall {
	return func(ctx context.Context, js jetstream.JetStream) error {
		arrived := make(chan *nats.Msg, 4096)
		_, err := js.Conn().ChanSubscribe(filter, arrived)
		for again := time.Tick(20 * time.Millisecond); err == nil; {
			select {
			case <-arrived:
				return nil
			case <-ctx.Done():
				return ctx.Err()
			case <-again:
				err = from.Publish(subject, nil)
			}
		}
		return err
	}
}

func callStore(subject string, size int) profileCall {
	return func(ctx context.Context, js jetstream.JetStream) error {
		_, err := js.Publish(ctx, subject, make([]byte, size))
		return err
	}
}

func callConsume(stream, name, filter string) profileCall {
	return func(ctx context.Context, js jetstream.JetStream) error {
		consumer, err := js.CreateOrUpdateConsumer(ctx, stream, jetstream.ConsumerConfig{Durable: name, FilterSubject: filter})
		if err != nil {
			return err
		}
		m, err := consumer.Next(jetstream.FetchContext(ctx))
		if err != nil {
			return err
		}
		return m.DoubleAck(ctx)
	}
}

// getsNothing is the failure of a client to which the server says nothing.
const getsNothing = "no message arrives"

// wantCall checks that a call fails with a text, or works if that is "". It closes the connection.
func wantCall(t *testing.T, nc *nats.Conn, call profileCall, failure string) {
	t.Helper()
	defer nc.Close()
	within := rig.Patience
	if failure == getsNothing {
		within = 300 * time.Millisecond
	}
	ctx, cancel := context.WithTimeout(t.Context(), within)
	defer cancel()
	err := runCalls(ctx, nc, call)
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, nats.ErrTimeout) {
		err = errors.New(getsNothing)
	}
	if want := cmp.Or(failure, "<nil>"); !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("the client: got %v, want %s", err, want)
	}
}

// login is that of web.one, from the file that apply has written.
func (p appliedPolicy) login() nats.Option {
	key, err := nats.NkeyOptionFromSeed(filepath.Join(p.out, "web.one.nk"))
	if err != nil {
		return nats.UserCredentials(filepath.Join(p.out, "web.one.creds"))
	}
	return key
}

func (p appliedPolicy) web(t *testing.T) *nats.Conn {
	t.Helper()
	nc := natstest.Must(natstest.Dial(p.url, p.login(), nats.CustomInboxPrefix("_INBOX_web.one"), nats.NoReconnect(), connect.Quiet()))(t)
	t.Cleanup(nc.Close)
	return nc
}

// says checks for a line of the doctor that begins with FAIL or note. A failure must be the first, so that its hint is the first remedy.
// With "", the checks of what profiles do must have nothing to say.
func (p appliedPolicy) says(line string) {
	switch {
	case line == "":
		p.doctor(0, "^FIT", "!D037|D063|D07[034]")
	case strings.HasPrefix(line, "note"):
		p.doctor(0, "^FIT", "^"+line)
	default:
		p.doctor(3, `\A(([^F\n].*)?\n)*`+line)
	}
}

// accountSetting is one setting of an account, in the form of each target.
type accountSetting struct {
	conf   string
	claims func(*jwt.AccountClaims)
}

// mappingOf has no mapping if from is "".
func mappingOf(from, to string) accountSetting {
	if from == "" {
		return accountSetting{"", func(c *jwt.AccountClaims) { c.Mappings = nil }}
	}
	return accountSetting{fmt.Sprintf("mappings {%q: %q}", from, to), func(c *jwt.AccountClaims) {
		c.Mappings = jwt.Mapping{jwt.Subject(from): {{Subject: jwt.Subject(to)}}}
	}}
}

func subscriptionsOf(most int64) accountSetting {
	return accountSetting{fmt.Sprintf("limits {max_subscriptions: %d}", most), func(c *jwt.AccountClaims) { c.Limits.Subs = most }}
}

func payloadOf(most int64) accountSetting {
	return accountSetting{fmt.Sprintf("limits {max_payload: %d}", most), func(c *jwt.AccountClaims) { c.Limits.Payload = most }}
}

// withSettings is onConfAndNsc for a test that changes the account after the apply.
func withSettings(t *testing.T, policy string, test func(t *testing.T, p appliedPolicy, set func(accountSetting))) {
	t.Run("conf", func(t *testing.T) {
		t.Parallel()
		const mark = " # the setting"
		last := mark
		p := rig.StartForeign(t, sharedServer, "SETTINGS", "jetstream: enabled\n"+mark).WithPolicy(policy)
		test(t, appliedToConf(p), func(to accountSetting) {
			p.ReloadWith(last, to.conf+mark)
			last = to.conf + mark
		})
	})
	t.Run("nsc", func(t *testing.T) {
		t.Parallel()
		s := rig.NewNscSite(t)
		test(t, appliedToNsc(s, policy), func(to accountSetting) { s.Change(to.claims) })
	})
}
