//go:build integration

package commit_test

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/wire/ep"
)

func TestSubmit(t *testing.T) {
	shared(t, map[string]func(*testing.T, *world){"ids": testIDs, "refusals": testRefusals, "outcomes": testOutcomes, "events": testEvents})
}

func testIDs(t *testing.T, w *world) {
	goal := w.submit("build", 2, cotal.ID("a"), cotal.GoalID("g")) // no instance runs
	equal(t, ep.GoalAccepted, cotaltest.Must(goal.Status(w.ctx))(t).State)
	keys := make(chan string, 8)
	w.serve(w.creds, handlers{"build": func(ctx context.Context, r *cotal.Request) (any, error) { keys <- r.Key; return double(ctx, r) }})
	var out int
	cotaltest.OK(t, goal.Result(w.ctx, &out))
	equal(t, 4, out)
	equal(t, goal.Decision.Fingerprint, receive(w, keys))

	again := w.submit("build", 2, cotal.ID("a"), cotal.GoalID("g"))
	equal(t, goal.Decision, again.Decision)
	w.ends(again, "succeeded 4")
	refused(t, second(w.e.Submit(w.ctx, "build", 3, cotal.ID("a"), cotal.GoalID("g"))), ep.Conflict)
	refused(t, second(w.e.Submit(w.ctx, "build", 2, cotal.ID("b"), cotal.GoalID("g"))), ep.Conflict)
	w.ends(cotaltest.Must(w.e.Goal(w.ctx, "g"))(t), "succeeded 4")
	w.ends(cotaltest.Must(w.e.Submitted(w.ctx, "a"))(t), "succeeded 4")
	equal(t, ep.NotFound, ep.CodeOf(second(w.e.Goal(w.ctx, "other"))))
	w.drained()
	equal(t, 0, len(keys))
}

func testRefusals(t *testing.T, w *world) {
	w.serve(w.creds, handlers{"note": answer(nil)})
	_, bob := w.caller("bob", "note")
	refused(t, second(bob.Submit(w.ctx, "build", 1)), ep.PermissionDenied)
	equal(t, nil, w.ctx.Err())
	refused(t, second(w.e.Submit(w.ctx, "build", "no number")), ep.BadRequest)
	refused(t, second(w.e.Submit(w.ctx, "ping", nil)), ep.ClassMismatch)
	refused(t, second(w.e.Submit(w.ctx, "note", json.RawMessage("1e999"))), ep.BadRequest)
	refused(t, second(w.e.Submit(w.ctx, "note", strings.Repeat("x", 200<<10))), ep.ResourceExhausted)
	w.ends(cotaltest.Must(bob.Submit(w.ctx, "note", 1))(t), "succeeded")
	w.drained() // the rejection is acknowledged too
}

func testOutcomes(t *testing.T, w *world) {
	outcomes := []struct {
		want   string
		handle cotal.Handler
	}{
		{"failed internal", func(context.Context, *cotal.Request) (any, error) { return nil, errors.New("broken") }},
		{"failed internal", func(context.Context, *cotal.Request) (any, error) { panic("broken") }},
		{"failed not-found", func(context.Context, *cotal.Request) (any, error) { return nil, ep.Refuse(ep.NotFound, "no") }},
		{"failed resource-exhausted", answer(strings.Repeat("x", 2<<20))},
		{"failed internal", answer(json.RawMessage("1e999"))},
		{`succeeded {"a":1,"b":2}`, answer(json.RawMessage(`{"b":2.0, "a":1}`))},
		{"succeeded 2", func(_ context.Context, r *cotal.Request) (any, error) {
			if r.Attempt == 1 {
				return nil, ep.Refuse(ep.Unavailable, "not now")
			}
			return r.Attempt, nil
		}},
	}
	handle := func(ctx context.Context, r *cotal.Request) (any, error) {
		var n int
		_ = r.Decode(&n)
		return outcomes[n].handle(ctx, r)
	}
	w.serve(w.creds, handlers{"build": handle, "note": handle})
	for n, c := range outcomes {
		w.ends(w.submit("build", n), c.want)
	}
	if err := w.submit("build", 2).Result(w.ctx, nil); !refused(t, err, ep.NotFound).Has(ep.CachedOutcome) {
		t.Error("a goal's failure lacks its fact")
	}
	w.ends(w.submit("coach", nil, targetOf(w)), "failed unimplemented")
	w.ends(w.submit("note", 2), "failed not-found")
}

func testEvents(t *testing.T, w *world) {
	topic, trace := ep.Token(w.def.Endpoint)+".built", ep.Correlation{Traceparent: "00-1-2-01"}
	var i *instance
	i = w.serve(w.creds, handlers{"build": func(ctx context.Context, r *cotal.Request) (any, error) {
		return 1, errors.Join(r.Progress(ctx, "half"), r.Progress(ctx, "most"), i.Emit(ctx, "built", 7))
	}})
	events := w.e.Events(w.ctx, topic)
	equal(t, ep.BadRequest, ep.CodeOf(i.Emit(w.ctx, "built", "no number")))
	equal(t, ep.NotFound, ep.CodeOf(i.Emit(w.ctx, "other", 1)))
	goal := cotaltest.Must(w.e.Submit(cotal.WithCorrelation(w.ctx, trace), "build", 1))(t)
	var got []string
	for event, err := range goal.Progress(w.ctx) {
		cotaltest.OK(t, err)
		got = append(got, string(event.Data))
		equal(t, trace, event.Correlation)
	}
	equal(t, []string{`"half"`, `"most"`}, got)
	for event, err := range events {
		cotaltest.OK(t, err)
		event.TS = 0
		equal(t, cotal.Event{Event: ep.Event{V: 1, Topic: "ev." + topic, Data: []byte("7"), Correlation: trace},
			Endpoint: w.def.Endpoint, By: i.Self}, event)
		break
	}
	for _, err := range w.e.Events(w.ctx, "other.>") {
		refused(t, err, ep.PermissionDenied)
	}
}

func TestActions(t *testing.T) {
	shared(t, map[string]func(*testing.T, *world){"cancel": testCancel, "cancel before a run": testCancelQueued, "readiness": testReadiness,
		"concurrency": testConcurrency, "names": testNames})
}

func testCancel(t *testing.T, w *world) {
	g := newGate()
	all := handlers{"build": func(ctx context.Context, r *cotal.Request) (any, error) {
		result, err := g.handle(ctx, r)
		if string(r.Args) == "1" { // compensates slowly, and then succeeds after all
			<-g.open
			return 9, nil
		}
		return result, err
	}}
	w.serve(w.creds, all)
	w.serve(w.instance("second"), all) // a cancel may reach either instance
	_, bob := w.caller("bob")
	for _, mode := range []string{ep.Graceful, ep.Terminate, ""} {
		goal := w.submit("build", 0)
		receive(w, g.started)
		w.reaches(goal, ep.GoalRunning)
		refused(t, bob.Call(w.ctx, ep.CancelGoal, ep.CancelArgs{GoalID: goal.GoalID}, nil), ep.FailedPrecondition)
		refused(t, goal.Cancel(w.ctx, "hard"), ep.BadRequest)
		cotaltest.OK(t, goal.Cancel(w.ctx, mode))
		if cause := receive(w, g.causes); cause != map[bool]error{true: cotal.ErrEnded, false: cotal.ErrCancelled}[mode == ep.Terminate] {
			t.Errorf("the cause of %q is %v", mode, cause)
		}
		w.ends(goal, "cancelled cancelled")
		if !refused(t, goal.Cancel(w.ctx, mode), ep.FailedPrecondition).Has(ep.CachedOutcome) {
			t.Error("a late cancel lacks the cached outcome")
		}
	}
	wins, loses := w.submit("build", 1), w.submit("build", 1)
	receive(w, g.started)
	receive(w, g.started)
	cotaltest.OK(t, errors.Join(wins.Cancel(w.ctx, ep.Graceful), loses.Cancel(w.ctx, ep.Terminate)))
	w.reaches(wins, ep.GoalCancelling)
	close(g.open)
	w.ends(wins, "succeeded 9")
	w.drained()
	w.ends(loses, "cancelled cancelled")
}

func testCancelQueued(t *testing.T, w *world) {
	g := newGate()
	i := w.open(w.creds, handlers{"build": g.handle})
	i.Concurrency = 1
	w.run(i)
	first := w.submit("build", 1)
	receive(w, g.started)
	queued := w.submit("build", 2)
	cotaltest.OK(t, queued.Cancel(w.ctx, ep.Graceful))
	refused(t, queued.Result(w.ctx, nil), ep.Cancelled)
	close(g.open)
	w.ends(first, "succeeded 1")
	w.drained()
	equal(t, 0, len(g.started))
}

func testReadiness(t *testing.T, w *world) {
	w.serve(w.creds, handlers{"spawn": newGate().handle})
	goal := w.submit("spawn", nil)
	w.ends(goal, "uncertain deadline-exceeded")
	if took := cotaltest.Must(goal.Wait(w.ctx))(t).TS - goal.Decision.TS; took < 500 || took >= int64(goal.Decision.Request.DeadlineMs) {
		t.Errorf("uncertain after %d ms, want 500, and not the submission's deadline", took)
	}
	w.drained()
	var status ep.GoalStatus
	record := cotaltest.Must(w.alice.Record(w.ctx, goal.Decision.Goal(cotaltest.Name, w.def.Endpoint).Key("goal")))(t)
	cotaltest.OK(t, ep.Unmarshal(record.Status, &status))
	equal(t, ep.GoalUncertain, status.State)
	_, records := w.stores() // the result fact counts, even if the record contradicts it
	key := goal.Decision.Goal(cotaltest.Name, w.def.Endpoint).Key("goal", "status")
	cotaltest.Must(records.Append(w.ctx, key, []byte(`{"state":"running"}`), nil))(t)
	equal(t, ep.GoalUncertain, cotaltest.Must(goal.Status(w.ctx))(t).State)
}

func testConcurrency(t *testing.T, w *world) {
	g, pending := newGate(), w.pending()
	var running, over atomic.Int32
	i := w.open(w.creds, handlers{"note": func(ctx context.Context, r *cotal.Request) (any, error) {
		defer running.Add(-1)
		if running.Add(1) > 2 {
			over.Add(1)
		}
		return g.handle(ctx, r)
	}})
	i.Concurrency = 2
	w.run(i)
	for n := range 5 {
		w.submit("note", n)
	}
	receive(w, g.started)
	receive(w, g.started)
	cotaltest.Await(t, "five unacknowledged submissions", func() bool { return pending() == 5 }) // none is acknowledged before its fact is stored
	busy, cancel := context.WithTimeout(w.ctx, 50*time.Millisecond)
	defer cancel()
	if i.Idle(busy, time.Millisecond) == nil {
		t.Error("idle while handlers run")
	}
	close(g.open)
	w.drained()
	cotaltest.OK(t, i.Idle(w.ctx, time.Millisecond))
	equal(t, [2]int{3, 0}, [2]int{len(g.started), int(over.Load())})
}

func testNames(t *testing.T, w *world) {
	i := w.serve(w.creds, handlers{"build": func(ctx context.Context, r *cotal.Request) (any, error) {
		return 1, errors.Join(r.ClaimName(ctx, "n"), r.ClaimName(ctx, "n"))
	}})
	w.ends(w.submit("build", 1, cotal.ID("a")), "succeeded 1")
	w.ends(w.submit("build", 1, cotal.ID("b")), "failed already-exists")
	cotaltest.OK(t, i.ReleaseName(w.ctx, "n", w.alice.Self(), "b"))
	w.ends(w.submit("build", 1), "failed already-exists")
	cotaltest.OK(t, i.ReleaseName(w.ctx, "n", w.alice.Self(), "a"))
	w.ends(w.submit("build", 1), "succeeded 1")
}
