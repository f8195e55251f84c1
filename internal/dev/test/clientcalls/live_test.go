package clientcalls

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// patience is the timeout of a hung call. No passing test reaches it.
const patience = natstest.Patience

// actions are the calls of one client, by name. An action panics when it fails: see must.
type actions map[string]func(*env)

// sampleCalls are the Go calls that run without the tag long, at least one for each operation.
var sampleCalls = []string{"publish", "subscribe", "request", "respond", "ack", "get message", "kv watch one key", "kv put",
	"object put, new", "object get", "list consumers", "purge stream"}

func TestGoCalls(t *testing.T) {
	t.Parallel()
	for client, do := range map[string]actions{
		"nats.go core": coreCalls, "nats.go micro": microCalls(), "nats.go jetstream": jetstreamCalls, "nats.go nc.JetStream": legacyCalls,
	} {
		t.Run(client, func(t *testing.T) { testClient(t, client, do) })
	}
}

// TestLongReplySubjects repeats the calls that acknowledge or answer flow control on a server that uses the longer subjects for both.
func TestLongReplySubjects(t *testing.T) {
	t.Parallel()
	for _, c := range loadCalls(t) {
		if c.Client == "nats.go nc.JetStream" && (c.Name == "ack" || tier.Long && strings.HasSuffix(c.Name, "8 MB")) {
			t.Run(c.Name, func(t *testing.T) {
				long := func(o *server.Options) { o.FeatureFlags = map[string]bool{"js_ack_fc_v2": true} }
				succeeds(t, c, legacyCalls[c.Name], compiled(t, c.lines...), long)
			})
		}
	}
}

// testClient repeats each covered call of a client.
func testClient(t *testing.T, client string, do actions) {
	var total, covered, removals int
	for _, c := range loadCalls(t) {
		if c.Client != client || !tier.Long && strings.HasPrefix(client, "nats.go") && !slices.Contains(sampleCalls, c.Name) {
			continue
		}
		if total++; c.leftOut {
			continue
		}
		covered++
		t.Run(c.Name, func(t *testing.T) {
			if do[c.Name] == nil {
				t.Fatal("the call has no action")
			}
			removals += testCall(t, c, do[c.Name])
		})
	}
	t.Logf("%s: %d calls, %d covered, %d left out, %d removals", client, total, covered, total-covered, removals)
}

// testCall runs a call with its compiled permissions, then without each needed grant. It returns the number of grants removed.
func testCall(t *testing.T, c *call, do func(*env)) (removals int) {
	p := compiled(t, c.lines...)
	if !t.Run("granted", func(t *testing.T) { succeeds(t, c, do, p) }) {
		return 0
	}
	for _, g := range c.grants() {
		if g.needed {
			removals++
			name := strings.ReplaceAll(g.String(), "$", "") // the name goes into the credentials path, where clients expand $
			t.Run("without "+name, func(t *testing.T) { failsWithout(t, c, do, p, g) })
		}
	}
	return removals
}

func succeeds(t *testing.T, c *call, do func(*env), p jwt.Permissions, edit ...func(*server.Options)) {
	e := newEnv(t, p, func(refused grant) bool {
		return !slices.ContainsFunc(c.grants(), func(g grant) bool { return !g.needed && g.covers(refused) })
	}, edit...)
	if err := e.run(c.Name, do); err != nil || e.ctx.Err() != nil {
		t.Errorf("with %q: got %v (%v), want success", c.lines, err, context.Cause(e.ctx))
	}
}

// failsWithout takes a grant away with a deny entry, because one allow entry may cover several needed grants.
func failsWithout(t *testing.T, c *call, do func(*env), p jwt.Permissions, g grant) {
	g.side(&p).Deny = append(slices.Clone(g.side(&p).Deny), string(g.Pattern))
	e := newEnv(t, p, g.covers)
	err := e.run(c.Name, do)
	if err == nil {
		t.Fatal("the call succeeded")
	}
	<-e.ctx.Done() // the server tells the client before it logs
	if _, ok := context.Cause(e.ctx).(violation); !ok {
		t.Errorf("got %v, want a permission violation", err)
	}
}

func (g grant) covers(o grant) bool { return g.sub == o.sub && subject.Covers(g.Pattern, o.Pattern) }

// env is a new server for one run of a call, with an administrator who prepares it and checks the result.
type env struct {
	ctx             context.Context // ends at the permission violation that the test watches for
	url, creds, dir string
	admin           *nats.Conn
	adminJS         jetstream.JetStream
	heard           chan *nats.Msg // messages that the administrator received
}

func newEnv(t *testing.T, p jwt.Permissions, ends func(refused grant) bool, edit ...func(*server.Options)) *env {
	s := natstest.Start(t, edit...)
	ctx, stop := context.WithTimeout(t.Context(), patience)
	t.Cleanup(stop)
	ctx, cancel := context.WithCancelCause(ctx)
	s.SetLogger(violationLog(func(refused grant) {
		if ends(refused) {
			cancel(violation{refused})
		}
	}), false, false)
	e := &env{ctx: ctx, url: s.URL(), creds: s.User(t, p).File(t), dir: t.TempDir(), heard: make(chan *nats.Msg, 16)}
	e.admin = s.Connect(t, s.User(t, jwt.Permissions{}), nats.CustomInboxPrefix(askerInbox), nats.NoReconnect())
	e.adminJS = must.Get(natstest.JetStream(e.admin))
	return e
}

// run prepares the server for a call, makes the call and checks its effect.
func (e *env) run(name string, do func(*env)) error {
	return caught(func() {
		before.apply(e, name)
		must.OK(e.admin.Flush())
		do(e)
		after.apply(e, name)
	})
}

// abandonable is for calls that wait for their deadline even when the connection is closed.
func abandonable(do func(*env)) func(*env) {
	return func(e *env) {
		done := make(chan error, 1)
		go func() { done <- caught(func() { do(e) }) }()
		must.OK(take(e, done, 1))
	}
}

// caught returns the panic of f as an error.
func caught(f func()) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%v", r)
		}
	}()
	f()
	return nil
}

type violation struct{ grant }

func (v violation) Error() string { return "the server refused " + v.String() }

// violationLog is a server log that reports permission violations, whichever client causes them.
type violationLog func(refused grant)

func (l violationLog) Errorf(format string, args ...any) {
	if kind, rest, ok := strings.Cut(fmt.Sprintf(format, args...), ` Violation - Subject "`); ok {
		name, _, _ := strings.Cut(rest, `"`)
		l(grant{Entry: subject.Entry{Pattern: subject.Pattern(name)}, sub: strings.HasSuffix(kind, "Subscription")})
	}
}
func (violationLog) Noticef(string, ...any) {}
func (violationLog) Warnf(string, ...any)   {}
func (violationLog) Fatalf(string, ...any)  {}
func (violationLog) Debugf(string, ...any)  {}
func (violationLog) Tracef(string, ...any)  {}

func same[T comparable](got, want T) {
	if got != want {
		panic(fmt.Errorf("got %v, want %v", got, want))
	}
}

// take receives n values and returns the last.
func take[T any](e *env, ch <-chan T, n int) (last T) {
	for i := range n {
		var ok bool
		select {
		case last, ok = <-ch:
		case <-e.ctx.Done():
		}
		if !ok {
			panic(fmt.Errorf("got %d values, want %d", i, n))
		}
	}
	return last
}

// until polls a condition. It returns an error if the run ends first.
func (e *env) until(done func() bool) error {
	for tick := time.Tick(5 * time.Millisecond); !done(); {
		select {
		case <-tick:
		case <-e.ctx.Done():
			return e.ctx.Err()
		}
	}
	return nil
}
