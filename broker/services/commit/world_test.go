//go:build integration

package commit_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// These tests drive package cotal against the real services, so they show both sides of settle.

// patience is shorter than ack_wait and than a claim, so a test fails if work has to wait for either.
const patience = 40 * time.Second

var worlds atomic.Int32

// world is one endpoint in a space, with an instance's credential file and a caller.
type world struct {
	*cotaltest.Space
	t     *testing.T
	ctx   context.Context
	def   ep.Definition
	creds []byte // the credential file of the instance "first"
	alice *cotal.Conn
	e     *cotal.Endpoint
}

func definition(name string) ep.Definition {
	number, targeted := json.RawMessage(`{"type":["number","null"]}`), []ep.Mode{ep.Any}
	return ep.Definition{Endpoint: name, Events: []ep.EventDefinition{{Name: "built", Payload: number}}, Commands: []ep.CommandDefinition{
		{Declaration: ep.Declaration{Name: "build", Action: true}, Input: number},
		{Declaration: ep.Declaration{Name: "spawn", Action: true, ReadinessDeadlineMs: 500}},
		{Declaration: ep.Declaration{Name: "coach", Action: true, Modes: targeted}, Output: number},
		{Declaration: ep.Declaration{Name: "note", Class: wire.ClassJournal}},
		{Declaration: ep.Declaration{Name: "job", Pool: "jobs"}, Output: number},
		{Declaration: ep.Declaration{Name: "ping"}},
	}}
}

func newWorld(t *testing.T, s *cotaltest.Space, changes ...func(*ep.Definition)) *world {
	t.Helper()
	w := &world{Space: s, t: t, def: definition(fmt.Sprintf("com.acme.w%d", worlds.Add(1)))}
	for _, change := range changes {
		change(&w.def)
	}
	w.creds = w.instance("first")
	w.alice, w.e = w.caller("alice")
	return w
}

// renew restarts the test's timeout, so that a slow setup does not use it up.
func (w *world) renew() context.Context {
	ctx, cancel := context.WithTimeout(w.t.Context(), patience)
	w.t.Cleanup(cancel)
	w.ctx = ctx
	return ctx
}

// takeover returns the next credential file of the instance "first". Like a registration, it does not count against the test's timeout.
func (w *world) takeover() []byte {
	defer w.renew()
	return w.TakeoverInstance(w.def.Endpoint, "first")
}

// instance registers an instance, and restarts the test's timeout: the registrations of all cases in a space wait for one lock.
func (w *world) instance(name string) []byte {
	defer w.renew()
	return cotaltest.Must(w.Register(w.def, name, nil))(w.t)
}

func (w *world) name(agent string) string {
	return agent + strings.TrimPrefix(w.def.Endpoint, "com.acme.")
}

func (w *world) caller(name string, commands ...string) (*cotal.Conn, *cotal.Endpoint) {
	w.t.Helper()
	c := w.Agent(w.name(name), map[string]any{"reads": "mediated", "capabilities": []any{cotaltest.Grant(w.def, commands...)}})
	return c, cotaltest.Must(c.Endpoint(w.renew(), w.def.Endpoint))(w.t)
}

type handlers = map[string]cotal.Handler

// instance is a running service.
type instance struct {
	*cotal.Service
	conn  *cotal.Conn
	stop  func()
	ended chan error
}

// open creates a service from its registration, without running it.
func (w *world) open(creds []byte, all handlers, opts ...cotal.Option) *instance {
	w.t.Helper()
	i := &instance{conn: w.Connect(creds, opts...), ended: make(chan error, 1)}
	i.Service = cotaltest.Must(i.conn.Serve(w.ctx, &w.def))(w.t)
	for name, h := range all {
		i.Handle(name, h)
	}
	return i
}

func (w *world) run(i *instance) *instance {
	w.t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { i.ended <- i.Run(ctx) })
	i.stop = func() { cancel(); running.Wait() }
	w.t.Cleanup(func() { i.conn.Close(); i.stop() })
	select {
	case <-i.Ready():
	case err := <-i.ended:
		w.t.Fatalf("Run: %v", err)
	}
	return i
}

func (w *world) serve(creds []byte, all handlers, opts ...cotal.Option) *instance {
	w.t.Helper()
	return w.run(w.open(creds, all, opts...))
}

func (w *world) submit(command string, args any, opts ...cotal.CallOption) *cotal.Submission {
	w.t.Helper()
	return cotaltest.Must(w.e.Submit(w.ctx, command, args, opts...))(w.t)
}

// ends waits for the work to end, and checks its state and its data or error code.
func (w *world) ends(s *cotal.Submission, want string) {
	w.t.Helper()
	end := cotaltest.Must(s.Wait(w.ctx))(w.t)
	got := string(end.State) + " " + string(end.Data)
	if end.Error != nil {
		got += string(end.Error.Code)
	}
	if strings.TrimSpace(got) != want {
		w.t.Fatalf("%s has ended as %q (%v), want %q", s.ID, got, end.Error, want)
	}
}

func (w *world) reaches(s *cotal.Submission, state ep.State) {
	w.t.Helper()
	cotaltest.Await(w.t, "the state "+string(state), func() bool { return cotaltest.Must(s.Status(w.ctx))(w.t).State == state })
}

// stores reads with the endpoint's own commit login.
func (w *world) stores() (facts, records store.Store) {
	nc := w.Dial("commit", "authority", map[string]any{"endpoint": w.def.Endpoint})
	return store.Stream(nc, cotaltest.Name.Stream("EPF")), store.Bucket(nc, cotaltest.Name.Bucket("records"))
}

// pending returns a function that counts the endpoint's unacknowledged decisions and pool items.
func (w *world) pending() func() int {
	return w.sumOfDurables(func(info *nats.ConsumerInfo) int { return info.NumAckPending + int(info.NumPending) })
}

// sumOfDurables returns a function that adds up a figure of the endpoint's two durables.
func (w *world) sumOfDurables(figure func(*nats.ConsumerInfo) int) func() int {
	nc := w.Dial("endpoint-serve", "authority", map[string]any{"endpoint": w.def.Endpoint, "instance": strings.Repeat("a", 26), "epoch": "1",
		"commands": []any{map[string]any{"name": "note", "class": "journal"}}, "pools": []any{"jobs"}})
	name := ep.Token(w.def.Endpoint)
	return func() (n int) {
		for kind, durable := range map[string]string{"EPF": "eff_" + name, "EPW": "pool_" + name + "_jobs"} {
			info := cotaltest.Must((&store.Durable{Conn: nc, Stream: cotaltest.Name.Stream(kind), Name: durable}).Info(w.ctx))(w.t)
			n += figure(info)
		}
		return n
	}
}

// awaitNoPulls waits until the pending pulls of the endpoint's instances have expired.
func (w *world) awaitNoPulls() {
	w.t.Helper()
	pulls := w.sumOfDurables(func(info *nats.ConsumerInfo) int { return info.NumWaiting })
	cotaltest.Await(w.t, "the pulls to expire", func() bool { return pulls() == 0 })
}

func (w *world) drained() {
	w.t.Helper()
	pending := w.pending()
	cotaltest.Await(w.t, "all acknowledgements", func() bool { return pending() == 0 })
}

func receive[T any](w *world, ch <-chan T) (v T) {
	w.t.Helper()
	select {
	case v = <-ch:
	case <-w.ctx.Done():
		w.t.Fatal("nothing has arrived")
	}
	return v
}

func equal[T any](t *testing.T, want, got T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// refused checks that err has the code, and says that nothing was executed.
func refused(t *testing.T, err error, code ep.Code) *cotal.Error {
	t.Helper()
	failure, ok := errors.AsType[*cotal.Error](err)
	if !ok || failure.Code != code || failure.Outcome != ep.NotExecuted {
		t.Fatalf("got %#v, want %s and not-executed", err, code)
	}
	return failure
}

func second[T any](_ T, err error) error { return err }

func answer(v any) cotal.Handler {
	return func(context.Context, *cotal.Request) (any, error) { return v, nil }
}

func double(_ context.Context, r *cotal.Request) (any, error) {
	var n int
	err := r.Decode(&n)
	return 2 * n, err
}

// gate is a handler that signals its start, and blocks until it is opened or interrupted.
type gate struct {
	started chan *cotal.Request
	open    chan struct{}
	causes  chan error
}

func newGate() *gate {
	return &gate{make(chan *cotal.Request, 64), make(chan struct{}), make(chan error, 64)}
}

func (g *gate) handle(ctx context.Context, r *cotal.Request) (any, error) {
	g.started <- r
	select {
	case <-g.open:
		return 1, nil
	case <-ctx.Done():
		g.causes <- context.Cause(ctx)
		return nil, ctx.Err()
	}
}

// shared runs cases in one space, each with an endpoint of its own.
func shared(t *testing.T, tests map[string]func(*testing.T, *world)) {
	cases := map[string]func(*testing.T, *cotaltest.Space){}
	for name, test := range tests {
		cases[name] = func(t *testing.T, s *cotaltest.Space) { test(t, newWorld(t, s)) }
	}
	inOneSpace(t, cases)
}

func targetOf(w *world) cotal.CallOption { return cotal.Target(ep.Any, w.alice.Self().Target()) }

// inOneSpace runs tests in one space. Each makes its own world.
func inOneSpace(t *testing.T, tests map[string]func(*testing.T, *cotaltest.Space)) {
	t.Parallel()
	s := cotaltest.New(t, cotaltest.Options{})
	s.Services()
	var all sync.WaitGroup
	for name, test := range tests { // the cases mostly wait, so they run outside the -parallel limit
		all.Go(func() { t.Run(name, func(t *testing.T) { test(t, s) }) })
	}
	all.Wait()
}
