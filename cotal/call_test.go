//go:build integration

package cotal_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/cotal/session"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// diceAt defines the endpoint of these tests under a name.
func diceAt(name string) ep.Definition {
	return ep.Definition{Endpoint: name, Commands: []ep.CommandDefinition{
		{Declaration: ep.Declaration{Name: "roll"}, Input: json.RawMessage(`{"type":["object","null"]}`), Output: json.RawMessage(`{"type":"string"}`)},
		{Declaration: ep.Declaration{Name: "peek", Effect: ep.Read}},
		{Declaration: ep.Declaration{Name: "cheat"}},
		{Declaration: ep.Declaration{Name: "nudge", Modes: []ep.Mode{ep.Self, ep.Owner, ep.Child}}},
	}}
}

// runDice serves every command with one handler, until stop or the end of the test.
func runDice(t *testing.T, c *cotal.Conn, h cotal.Handler, edit ...func(*cotal.Service)) (s *cotal.Service, stop func() error) {
	t.Helper()
	s = cotaltest.Must(c.Serve(t.Context(), nil))(t)
	for _, name := range []string{"roll", "peek", "cheat", "nudge"} {
		s.Handle(name, h)
	}
	for _, edit := range edit {
		edit(s)
	}
	return s, cotaltest.Run(t, s)
}

func granting(grants ...any) map[string]any { return map[string]any{"capabilities": grants} }

// ends checks an error's code and outcome against want, which is "ok" for nil.
func ends(t *testing.T, what string, err error, want string) {
	t.Helper()
	got := fmt.Sprint(err)
	if failure, ok := errors.AsType[*cotal.Error](err); ok {
		got = fmt.Sprint(failure.Code, " ", failure.Outcome)
	} else if err == nil {
		got = "ok"
	}
	if got != want {
		t.Errorf("%s: got %s (%v), want %s", what, got, err, want)
	}
}

// callRig is an instance whose handler the test sets, and a caller.
type callRig struct {
	*cotaltest.Space
	service *cotal.Service
	file    []byte
	alice   *cotal.Conn
	dice    *cotal.Endpoint
	handler atomic.Pointer[cotal.Handler]
	runs    atomic.Int64
}

func (r *callRig) answer(h cotal.Handler) { r.runs.Store(0); r.handler.Store(&h) }

func (r *callRig) handle(ctx context.Context, req *cotal.Request) (any, error) {
	r.runs.Add(1)
	return (*r.handler.Load())(ctx, req)
}

func (r *callRig) wantRuns(t *testing.T, what string, want int64) {
	t.Helper()
	if got := r.runs.Swap(0); got != want {
		t.Errorf("%s: the handler has run %d times, want %d", what, got, want)
	}
}

func rolled(context.Context, *cotal.Request) (any, error) { return "four", nil }

func TestCalls(t *testing.T) {
	t.Parallel()
	r, def := &callRig{Space: cotaltest.New(t, cotaltest.Options{})}, diceAt("com.acme.dice")
	stopServices := r.Services()
	r.file = r.EndpointWith(def, granting(cotaltest.Grant(def, "peek")))
	conn := r.Connect(r.file)
	r.service, _ = runDice(t, conn, r.handle)
	r.alice = r.Agent("alice", granting(cotaltest.GrantInstance(def, r.service.Self.Instance, "roll", "peek", "nudge")))
	r.dice = cotaltest.Must(r.alice.Endpoint(t.Context(), def.Endpoint))(t)
	t.Run("outcomes", r.outcomes)
	t.Run("routes", r.routes)
	t.Run("targets", r.targets)
	t.Run("handle targets", r.handleTargets)
	t.Run("cast", r.cast)
	t.Run("repeat", r.repeat)
	t.Run("nested", func(t *testing.T) { r.nested(t, conn) })
	t.Run("stranger", r.stranger)
	t.Run("describe", r.describeForms)
	t.Run("scatter", r.scatter)
	t.Run("private", func(t *testing.T) { r.private(t, stopServices) })

	r.answer(rolled)
	dice, err := r.alice.Endpoint(t.Context(), def.Endpoint)
	cotaltest.OK(t, err)
	ends(t, "without the services, from the cache", dice.Call(t.Context(), "roll", nil, nil), "ok")
	ends(t, "without the services, a target", dice.Call(t.Context(), "nudge", nil, nil, cotal.OnSelf()), "unavailable not-executed")
	_, err = dice.Scatter(t.Context(), "roll", nil)
	ends(t, "without the services, a scatter", err, "failed-precondition not-executed")
	r.wantRuns(t, "without the services", 1)
}

func (r *callRig) outcomes(t *testing.T) {
	for want, h := range map[string]cotal.Handler{
		"ok":                        rolled,
		"not-found not-executed":    func(context.Context, *cotal.Request) (any, error) { return nil, ep.Refuse(ep.NotFound, "no die") },
		"conflict executed":         func(context.Context, *cotal.Request) (any, error) { return nil, &cotal.Error{Code: ep.Conflict} },
		"internal executed":         func(context.Context, *cotal.Request) (any, error) { return 4, nil }, // violates the output schema
		"internal unknown":          func(context.Context, *cotal.Request) (any, error) { panic("dropped") },
		"deadline-exceeded unknown": func(context.Context, *cotal.Request) (any, error) { return nil, context.DeadlineExceeded },
		"cancelled unknown":         func(context.Context, *cotal.Request) (any, error) { return nil, context.Canceled },
		"resource-exhausted executed": func(context.Context, *cotal.Request) (any, error) {
			return strings.Repeat("4", 2<<20), nil
		},
	} {
		r.answer(h)
		ends(t, "handler", r.dice.Call(t.Context(), "roll", nil, nil), want)
		r.wantRuns(t, want, 1)
	}
	r.answer(func(context.Context, *cotal.Request) (any, error) { return nil, errors.New("jammed") })
	ends(t, "a plain error", r.dice.Call(t.Context(), "roll", nil, nil), "internal executed")
	r.wantRuns(t, "a plain error", 1)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	ends(t, "arguments", r.dice.Call(t.Context(), "roll", 6, nil), "bad-request not-executed")
	ends(t, "too large", r.dice.Call(t.Context(), "peek", strings.Repeat("4", 2<<20), nil), "resource-exhausted not-executed")
	ends(t, "id", r.dice.Call(t.Context(), "roll", nil, nil, cotal.ID("a.b")), "bad-request not-executed")
	ends(t, "not granted", r.dice.Call(t.Context(), "cheat", nil, nil), "permission-denied not-executed")
	ends(t, "not declared", r.dice.Call(t.Context(), "melt", nil, nil), "permission-denied not-executed")
	ends(t, "never sent", r.dice.Call(ended, "roll", nil, nil), "cancelled not-executed")
	_, err := r.alice.Endpoint(t.Context(), "com.acme.none")
	ends(t, "no endpoint", err, "unavailable not-executed")
	r.wantRuns(t, "refusals", 0)

	ctx, giveUp := context.WithCancel(t.Context())
	released, budget := make(chan struct{}), make(chan uint64, 1)
	defer close(released)
	r.answer(func(_ context.Context, req *cotal.Request) (any, error) {
		budget <- req.DeadlineMs
		giveUp()
		<-released
		return "late", nil
	})
	ends(t, "no answer", r.dice.Call(ctx, "roll", nil, nil), "cancelled unknown")
	if got := <-budget; got < 1 || got > 15_000 {
		t.Errorf("the default deadline: got %d ms", got)
	}
}

func (r *callRig) routes(t *testing.T) {
	r.answer(rolled)
	self, other := r.service.Self, strings.Repeat("b", 26)
	if r.dice.By != self || !r.dice.Descriptor.Public || r.dice.Descriptor.Protocol.V != 2 || r.dice.Effect("roll") != ep.Write {
		t.Errorf("described by %v as %+v, want %v", r.dice.By, r.dice.Descriptor, self)
	}
	for _, tt := range []struct {
		want string
		opts []cotal.CallOption
	}{
		{"ok", []cotal.CallOption{cotal.OnInstance(self.Instance)}},
		{"ok", []cotal.CallOption{cotal.OnInstance(self.Instance), cotal.Bind(self)}},
		{"ok", []cotal.CallOption{cotal.Bind(self)}},
		{"expired not-executed", []cotal.CallOption{cotal.OnInstance(self.Instance), cotal.Bind(ep.Incarnation{Instance: self.Instance, Epoch: 9})}},
		{"failed-precondition not-executed", []cotal.CallOption{cotal.Bind(ep.Incarnation{Instance: other, Epoch: self.Epoch})}},
		{"permission-denied not-executed", []cotal.CallOption{cotal.OnInstance(other)}},
	} {
		ends(t, "route", r.dice.Call(t.Context(), "roll", nil, nil, tt.opts...), tt.want)
	}
	r.wantRuns(t, "routes", 3)
}

func (r *callRig) targets(t *testing.T) {
	r.answer(func(_ context.Context, req *cotal.Request) (any, error) { return req.Target.Actor, nil })
	nudge := func(e *cotal.Endpoint, want string, opts ...cotal.CallOption) (actor string) {
		t.Helper()
		ends(t, "nudge", e.Call(t.Context(), "nudge", nil, &actor, opts...), want)
		return actor
	}
	bob := r.Agent(r.alice.Self().Principal().Owner+".bob", nil).Self().Target()
	if got := nudge(r.dice, "ok", cotal.OnSelf()) + nudge(r.dice, "ok", cotal.Target(ep.Owner, bob)); got != "alicebob" {
		t.Errorf("got the targets %s", got)
	}
	former, moved := bob, bob
	former.UID, moved.MappingRevision = strings.Repeat("b", 26), 1<<40
	nudge(r.dice, "expired not-executed", cotal.Target(ep.Owner, former))
	nudge(r.dice, "expired not-executed", cotal.Target(ep.Owner, moved))
	nudge(r.dice, "failed-precondition not-executed", cotal.Target(ep.Owner, former), cotal.Bind(ep.Incarnation{Instance: former.UID, Epoch: 1}))
	nudge(r.dice, "permission-denied not-executed", cotal.Target(ep.Any, bob))
	nudge(r.dice, "permission-denied not-executed", cotal.Target(ep.Child, bob))
	r.wantRuns(t, "targets", 2)

	def := diceAt("com.acme.family")
	def.Commands[3].Modes = []ep.Mode{ep.Child, ep.Ledger}
	grant := map[string]any{"endpoint": def.Endpoint, "commands": []any{map[string]any{"name": "nudge", "class": "ephemeral", "rails": []any{"one"},
		"targets": []any{map[string]any{"child": map[string]any{}}, map[string]any{"ledger": map[string]any{"tOwner": bob.Owner}}}}}}
	runDice(t, r.Connect(r.Endpoint(def)), r.handle, func(s *cotal.Service) {
		s.Authorize(ep.Child, func(_ context.Context, req *cotal.Request) error {
			failure, ok := failingChecks[req.Target.Actor]
			if ok {
				return fmt.Errorf("the ledger: %w", failure.err)
			}
			return map[bool]error{false: errors.New("no child")}[req.Target.Actor == "bob"]
		})
	})
	family := cotaltest.Must(r.Agent(bob.Owner+".parent", granting(grant)).Endpoint(t.Context(), def.Endpoint))(t)
	nudge(family, "ok", cotal.Target(ep.Child, bob))
	nudge(family, "permission-denied not-executed", cotal.Target(ep.Child, r.alice.Self().Target()))
	nudge(family, "permission-denied not-executed", cotal.Target(ep.Ledger, bob))
	for actor, failure := range failingChecks {
		nudge(family, failure.want, cotal.Target(ep.Child, r.Agent(bob.Owner+"."+actor, nil).Self().Target()))
	}
	r.wantRuns(t, "checks", 1)
}

// failingChecks says how the check of a target fails, by its actor. Only a check that has found out may deny.
var failingChecks = map[string]struct {
	err  error
	want string
}{
	"unreached": {ep.Refuse(ep.Unavailable, "no leader"), "unavailable not-executed"},
	"late":      {context.DeadlineExceeded, "unavailable not-executed"},
	"unlisted":  {ep.Refuse(ep.NotFound, "no such entry"), "permission-denied not-executed"},
}

// handleTargets calls in the mode handle, whose grant pins the whole target. The instance checks only that the target is current.
func (r *callRig) handleTargets(t *testing.T) {
	r.answer(rolled)
	def, self := diceAt("com.acme.pinned"), r.alice.Self()
	def.Commands[3].Modes = []ep.Mode{ep.Handle}
	s, _ := runDice(t, r.Connect(r.Endpoint(def)), r.handle)
	current := r.Agent("pinned", nil).Self().Target()
	former := current
	former.UID = strings.Repeat("b", 26)
	for want, target := range map[string]ep.Target{"ok": current, "expired not-executed": former} {
		pinned := map[string]any{"handle": map[string]any{"tOwner": target.Owner, "tActor": target.Actor, "tUid": target.UID}}
		params := granting(map[string]any{"endpoint": def.Endpoint,
			"commands": []any{map[string]any{"name": "nudge", "class": "ephemeral", "rails": []any{"one"}, "targets": []any{pinned}}}})
		params["owner"], params["actor"], params["uid"] = self.Principal().Owner, self.Principal().Actor, self.UID
		caller := cotaltest.Must(rail.NewCaller(r.Dial("agent", "space", params), cotaltest.Name, self))(t)
		_, err := caller.Call(t.Context(), rail.Call{Op: s.Contract.Commands["nudge"].Op(def.Endpoint), Mode: ep.Handle, Target: &target})
		ends(t, "nudge", err, want)
	}
	r.wantRuns(t, "handle targets", 1)
}

func (r *callRig) cast(t *testing.T) {
	heard := make(chan *cotal.Request, 1)
	r.answer(func(_ context.Context, req *cotal.Request) (any, error) { heard <- req; return "four", nil })
	ends(t, "not granted", r.dice.Cast(t.Context(), "cheat", nil), "permission-denied not-executed")
	ends(t, "cast", r.dice.Cast(t.Context(), "roll", nil), "ok")
	if req := <-heard; *req.ReplyExpected || req.Caller != r.alice.Self() || req.Command.Name != "roll" {
		t.Errorf("got %+v", req)
	}
}

func (r *callRig) repeat(t *testing.T) {
	for _, tt := range []struct {
		command string
		first   *cotal.Error
		repeat  bool
		want    string
	}{
		{"roll", ep.Refuse(ep.Unavailable, ""), false, "unavailable not-executed"},
		{"roll", ep.Refuse(ep.Unavailable, ""), true, "ok"},
		{"roll", ep.Errorf(ep.Unavailable, ep.Unknown, ""), true, "unavailable unknown"},
		{"roll", ep.Errorf(ep.ResourceExhausted, ep.Executed, ""), true, "resource-exhausted executed"},
		{"peek", ep.Errorf(ep.Unavailable, ep.Unknown, ""), true, "ok"},
		{"peek", ep.Refuse(ep.Conflict, ""), true, "conflict not-executed"},
	} {
		r.answer(func(context.Context, *cotal.Request) (any, error) {
			if r.runs.Load() == 1 {
				return nil, tt.first
			}
			return "four", nil
		})
		opts := []cotal.CallOption{cotal.ID("same"), cotal.Repeat()}
		if !tt.repeat {
			opts = opts[:1]
		}
		ends(t, tt.command, r.dice.Call(t.Context(), tt.command, nil, nil, opts...), tt.want)
		r.wantRuns(t, tt.want, map[bool]int64{true: 2, false: 1}[tt.want == "ok"])
	}
}

func (r *callRig) nested(t *testing.T, conn *cotal.Conn) {
	r.answer(func(ctx context.Context, _ *cotal.Request) (any, error) {
		return nil, conn.Send(ctx, cotal.Channel("closed"), "rolled")
	})
	ends(t, "a refused message", r.dice.Call(t.Context(), "roll", nil, nil), "permission-denied unknown")
	for what, inner := range map[string]func(context.Context) (any, error){
		"a session": func(ctx context.Context) (any, error) { return conn.OpenSession(ctx, session.Grant{}) },
		"a receipt": func(ctx context.Context) (any, error) { return conn.VerifyReceipt(ctx, []byte("{}"), nil, nil) },
		"a handle":  func(ctx context.Context) (any, error) { return nil, conn.RevokeHandle(ctx, nil) },
		"the plane": func(ctx context.Context) (any, error) { return conn.Redeem(ctx, nil, 0) },
	} {
		r.answer(func(ctx context.Context, _ *cotal.Request) (any, error) { return inner(ctx) })
		if failure, _ := errors.AsType[*cotal.Error](r.dice.Call(t.Context(), "roll", nil, nil)); failure == nil || failure.Outcome != ep.Unknown {
			t.Errorf("the refusal of %s: got %+v, want an unknown outcome", what, failure)
		}
	}
	own := cotaltest.Must(conn.Endpoint(t.Context(), r.dice.Name))(t)
	for inner, want := range map[string]string{"peek": "ok", "cheat": "permission-denied unknown", "melt": "permission-denied unknown"} {
		r.answer(func(ctx context.Context, req *cotal.Request) (any, error) {
			if req.Command.Name == "peek" {
				return req.Correlation.Traceparent + req.Correlation.Tracestate + req.Correlation.Baggage, nil
			}
			var out string
			err := own.Call(ctx, inner, nil, &out)
			return out, err
		})
		var got string
		traced := cotal.WithCorrelation(t.Context(), ep.Correlation{Traceparent: "00-1", Tracestate: "s=t", Baggage: "k=v"})
		ends(t, inner, r.dice.Call(traced, "roll", nil, &got), want)
		if want == "ok" && got != "00-1s=tk=v" {
			t.Errorf("the inner call has the correlation %q", got)
		}
	}
}

func (r *callRig) private(t *testing.T, stopServices func()) {
	def := diceAt("com.acme.secret")
	def.Private = true
	runDice(t, r.Connect(r.Endpoint(def)), rolled)
	insider := r.Agent("insider", granting(cotaltest.Grant(def, "roll")))
	for c, want := range map[*cotal.Conn][]string{insider: {"describe", "roll"}, r.alice: {"describe"}} {
		d := cotaltest.Must(c.Endpoint(t.Context(), def.Endpoint))(t).Descriptor
		if !slices.Equal(d.Commands, want) || d.Public || len(d.ClusterDigests) != len(want)-1 {
			t.Errorf("%s: got %+v, want %s", c.Self().ID, d, want)
		}
	}
	stopServices()
	_, err := insider.Endpoint(t.Context(), def.Endpoint)
	ends(t, "without the view", err, "unavailable not-executed")
}

func (r *callRig) scatter(t *testing.T) {
	def := diceAt("com.acme.cup")
	first, second := r.Endpoint(def), r.Endpoint(def)
	cup := cotaltest.Must(r.Agent("carol", granting(cotaltest.Grant(def, "roll"))).Endpoint(t.Context(), def.Endpoint))(t)
	_, err := cup.Scatter(t.Context(), "roll", nil)
	ends(t, "none is ready", err, "failed-precondition not-executed")
	ends(t, "none runs", cup.Call(t.Context(), "roll", nil, nil), "unavailable not-executed")
	await := func(wait time.Duration, want string) { // a status takes a moment to reach the registry
		t.Helper()
		cotaltest.Await(t, want, func() bool {
			ctx, cancel := context.WithTimeout(t.Context(), wait)
			defer cancel()
			g, err := cup.Scatter(ctx, "roll", nil)
			return err == nil && want == fmt.Sprintf("%d answers, %d missing", len(g.Answers), len(g.Missing)) && g.Complete() == (len(g.Missing) == 0)
		})
	}
	runDice(t, r.Connect(first), rolled)
	_, stop := runDice(t, r.Connect(second), func(context.Context, *cotal.Request) (any, error) { return nil, ep.Refuse(ep.NotFound, "no die") })
	await(time.Minute, "2 answers, 0 missing")
	_, err = cup.Scatter(t.Context(), "cheat", nil)
	ends(t, "not granted", err, "permission-denied not-executed")
	cotaltest.OK(t, stop())
	await(time.Second, "1 answers, 0 missing")
	dying := r.Connect(second)
	dead, _ := runDice(t, dying, rolled)
	dying.Close()
	await(2*time.Second, "1 answers, 1 missing")
	cotaltest.OK(t, r.RemoveInstance(def.Endpoint, dead.Self.Instance))
	await(time.Second, "1 answers, 0 missing")
}
