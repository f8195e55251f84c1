//go:build integration

package commit_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/wire/ep"
)

func TestRestarts(t *testing.T) {
	shared(t, map[string]func(*testing.T, *world){"own work": testOwnWork, "once": testOnce, "takeover": testTakeover,
		"retired target": testRetiredTarget, "stored events": testStoredEvents, "cut off": testCutOff})
}

// A restarted instance gets its predecessor's work back, and takes none from a live instance.
func testOwnWork(t *testing.T, w *world) {
	live, dying, next := newGate(), newGate(), newGate()
	other := w.open(w.instance("second"), handlers{"build": live.handle, "job": live.handle})
	other.Concurrency = 2
	w.run(other)
	work := []*cotal.Submission{w.submit("build", 1), w.submit("job", 1)}
	receive(w, live.started)
	receive(w, live.started)
	w.awaitNoPulls()
	w.renew()

	first := w.serve(w.creds, handlers{"build": dying.handle, "job": dying.handle})
	own := []*cotal.Submission{w.submit("build", 2), w.submit("job", 2)}
	receive(w, dying.started)
	receive(w, dying.started)
	first.conn.Close()
	close(next.open)
	w.serve(w.creds, handlers{"build": next.handle, "job": next.handle})
	for _, s := range own {
		w.ends(s, "succeeded 1")
		r := receive(w, next.started)
		equal(t, "2", string(r.Args))
		equal(t, 2, r.Attempt)
	}
	close(live.open)
	for _, s := range work {
		w.ends(s, "succeeded 1")
	}
	w.drained()
	equal(t, 0, len(next.started)+len(live.started)+len(live.causes))
}

// An instance stops at many moments around the arrival of work. The work must not wait for ack_wait or for a claim to end.
func testCutOff(t *testing.T, w *world) {
	all := handlers{"build": answer(1), "job": answer(1)}
	w.serve(w.instance("second"), all)
	for i := range 60 {
		w.renew()
		leaving := w.serve(w.creds, all)
		work := []*cotal.Submission{w.submit("build", 1), w.submit("job", 1)} // the other instance's pulls move to the end of the queue
		for _, s := range work {
			w.ends(s, "succeeded 1")
		}
		stopped := make(chan struct{})
		time.AfterFunc(time.Duration(i*i)*2*time.Microsecond, func() { leaving.stop(); leaving.conn.Close(); close(stopped) })
		w.ends(w.submit([]string{"build", "job"}[i%2], 1), "succeeded 1")
		receive(w, stopped)
	}
}

func testOnce(t *testing.T, w *world) {
	g := newGate()
	all := handlers{"build": func(ctx context.Context, r *cotal.Request) (any, error) {
		if err := r.Once(ctx); err != nil {
			return nil, err
		}
		return g.handle(ctx, r)
	}}
	first := w.serve(w.creds, all)
	goal := w.submit("build", 1)
	receive(w, g.started)
	first.conn.Close()
	close(g.open)
	w.serve(w.creds, all)
	w.ends(goal, "uncertain internal")
	equal(t, 0, len(g.started))
	w.ends(w.submit("build", 2), "succeeded 1")
}

// The timer of the old epoch has no effect. The successor arms its own, for the same deadline.
func testTakeover(t *testing.T, w *world) {
	old := w.serve(w.creds, handlers{"build": pause})
	goal, resumed := w.submit("build", 4000), w.submit("build", long)
	token := cotaltest.Must(resumed.Waiting(w.ctx))(t)
	creds := w.takeover()
	if receive(w, old.ended) == nil {
		t.Error("a superseded instance has ended without an error")
	}
	w.serve(creds, handlers{"build": pause})
	w.ends(goal, "expired expired")
	cotaltest.OK(t, resumed.Resume(w.ctx, token, "yes"))
	w.ends(resumed, `succeeded "yes"`)
}

// A reader catches up on missed events, and can tell which of them came from a superseded instance.
func testStoredEvents(t *testing.T, w *world) {
	bob := w.Agent(w.name("bob"), map[string]any{"reads": "mediated", "capabilities": []any{cotaltest.Grant(w.def)}, "readers": []any{
		map[string]any{"events": map[string]any{"endpoint": w.def.Endpoint, "gid": "g", "n": "0", "topic": ep.Token(w.def.Endpoint) + ".built"}}}})
	w.renew()
	old := w.serve(w.creds, nil)
	cotaltest.OK(t, old.Emit(w.ctx, "built", 1))
	next := w.serve(w.takeover(), nil)
	cotaltest.OK(t, next.Emit(w.ctx, "built", 2))
	var got []string
	for range 2 { // each loop reads one event; the second continues after the first
		for event, err := range bob.StoredEvents(w.ctx) {
			cotaltest.OK(t, err)
			got = append(got, fmt.Sprint(string(event.Data), " ", event.Stale))
			break
		}
	}
	equal(t, []string{"1 true", "2 false"}, got)
}

func testRetiredTarget(t *testing.T, w *world) {
	w = newWorld(t, w.Space, func(d *ep.Definition) {
		d.Commands[3].Modes, d.Commands[4].Modes = []ep.Mode{ep.Any}, []ep.Mode{ep.Any} // the commands note and job
	})
	g := newGate()
	w.serve(w.creds, handlers{"coach": g.handle, "note": g.handle})
	bob, _ := w.caller("bob")
	target := cotal.Target(ep.Any, bob.Self().Target())
	work := []*cotal.Submission{w.submit("coach", nil, target), w.submit("note", nil, target), w.submit("job", nil, target)}
	l := cotaltest.Must(w.e.Lease(w.ctx, "jobs", time.Minute))(t)
	for range 2 {
		equal(t, bob.Self(), receive(w, g.started).Target.Caller())
	}
	cotaltest.OK(t, w.Retire(w.name("bob")))
	w.renew()
	for range 2 {
		if cause := receive(w, g.causes); cause != cotal.ErrEnded {
			t.Errorf("the cause is %v", cause)
		}
	}
	refused(t, l.Commit(w.ctx, 1, nil), ep.Expired) // the lease is already settled
	for _, s := range work {
		equal(t, ep.GoalCancelled, cotaltest.Must(s.Wait(w.ctx))(t).State)
	}
	w.drained()
}

func TestServicesAway(t *testing.T) {
	t.Parallel()
	s := cotaltest.New(t, cotaltest.Options{})
	stop := s.Services()
	w, g := newWorld(t, s), newGate()
	var returned atomic.Int32
	handle := func(ctx context.Context, r *cotal.Request) (any, error) {
		defer returned.Add(1)
		return g.handle(ctx, r)
	}
	w.serve(w.creds, handlers{"build": handle, "note": handle, "job": handle})
	work := []*cotal.Submission{w.submit("build", 1), w.submit("job", 1), w.submit("note", 1)}
	for range work {
		receive(w, g.started)
	}
	stop()
	close(g.open)
	cotaltest.Await(t, "the handlers", func() bool { return returned.Load() == 3 })
	pending := w.pending()
	cotaltest.Await(t, "three unacknowledged submissions", func() bool { return pending() == 3 })

	// A stored but undecided submission has an unknown outcome; submitting it again later joins it.
	brief, cancel := context.WithTimeout(w.ctx, 300*time.Millisecond)
	defer cancel()
	_, err := w.e.Submit(brief, "note", 2, cotal.ID("late"))
	equal(t, ep.Unknown, err.(*cotal.Error).Outcome)

	s.Services()
	w.ends(work[0], "succeeded 1")
	w.ends(work[1], "succeeded 1")
	w.ends(work[2], "succeeded")
	w.ends(w.submit("note", 2, cotal.ID("late")), "succeeded")
	w.drained()
	equal(t, 4, returned.Load())
}
