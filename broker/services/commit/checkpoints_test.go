//go:build integration

package commit_test

import (
	"context"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

func TestCheckpoints(t *testing.T) {
	shared(t, map[string]func(*testing.T, *world){"resume": testResume, "expiry": testExpiry, "restart": testCheckpointRestart,
		"origin": testFireOrigin})
}

// pause is a handler that waits at a checkpoint for as many milliseconds as its argument says, and returns the answer.
func pause(ctx context.Context, r *cotal.Request) (any, error) {
	var ms int64
	_ = r.Decode(&ms)
	c, err := r.Checkpoint(ctx, "approval", time.Duration(ms)*time.Millisecond)
	if err != nil {
		return nil, err
	}
	return c.Wait(ctx)
}

const long = 3_600_000

func (w *world) checkpointFact(token string) (fact ep.CheckpointFact) {
	page := cotaltest.Must(w.alice.Read(w.ctx, ep.Query{Of: ep.OfResults, Name: ep.Join(ep.Token(w.def.Endpoint), "cp", token)}))(w.t)
	if len(page.Items) > 0 {
		cotaltest.OK(w.t, ep.UnmarshalClosed(page.Items[0].Data, &fact))
	}
	fact.TS = 0
	return fact
}

func testResume(t *testing.T, w *world) {
	for _, creds := range [][]byte{w.creds, w.instance("second")} {
		i := w.open(creds, handlers{"build": pause})
		i.Concurrency = 1 // a waiting goal does not count against Concurrency
		w.run(i)
	}
	_, bob := w.caller("bob")
	goals := []*cotal.Submission{w.submit("build", long), w.submit("build", long), w.submit("build", long)}
	var tokens []string
	for _, goal := range goals {
		tokens = append(tokens, cotaltest.Must(goal.Waiting(w.ctx))(t))
	}
	refused(t, bob.Resume(w.ctx, tokens[0], "yes"), ep.PermissionDenied)
	refused(t, w.e.Resume(w.ctx, "unknown", ""), ep.NotFound)
	refused(t, w.e.Resume(w.ctx, tokens[0], `{"a":"payload"}`), ep.BadRequest)
	refused(t, w.e.Call(w.ctx, ep.Resume, map[string]any{"token": tokens[0], "answer": 1}, nil), ep.BadRequest)
	for range 2 {
		cotaltest.OK(t, w.e.Resume(w.ctx, tokens[0], "yes", cotal.ID("r")))
	}
	refused(t, goals[0].Resume(w.ctx, tokens[0], "yes"), ep.Conflict)
	w.ends(goals[0], `succeeded "yes"`)
	equal(t, ep.CheckpointFact{V: 1, Token: tokens[0], State: ep.CheckpointResumed, Generation: 1, AnswerID: "yes"}, w.checkpointFact(tokens[0]))
	refused(t, second(goals[0].Waiting(w.ctx)), ep.FailedPrecondition)

	cotaltest.OK(t, goals[1].Cancel(w.ctx, ep.Graceful))
	w.ends(goals[1], "cancelled cancelled")
	refused(t, w.e.Resume(w.ctx, tokens[1], ""), ep.FailedPrecondition)
	cotaltest.OK(t, w.e.Resume(w.ctx, tokens[2], ""))
	w.ends(goals[2], `succeeded ""`)
}

func testExpiry(t *testing.T, w *world) {
	tokens := make(chan string, 1)
	w.serve(w.creds, handlers{"build": func(ctx context.Context, r *cotal.Request) (any, error) {
		c, err := r.Checkpoint(ctx, "approval", time.Hour)
		if err == nil {
			tokens <- c.Token
			err = c.Extend(ctx, 200*time.Millisecond)
		}
		if err != nil {
			return nil, err
		}
		return c.Wait(ctx)
	}})
	w.ends(w.submit("build", 0), "expired expired")
	token := receive(w, tokens)
	refused(t, w.e.Resume(w.ctx, token, "late"), ep.Expired)
	equal(t, ep.CheckpointFact{V: 1, Token: token, State: ep.CheckpointExpired, Generation: 2}, w.checkpointFact(token))
}

func testCheckpointRestart(t *testing.T, w *world) {
	first := w.serve(w.creds, handlers{"build": pause})
	goal := w.submit("build", long)
	token := cotaltest.Must(goal.Waiting(w.ctx))(t)
	first.stop()
	equal(t, nil, receive(w, first.ended))
	w.serve(w.instance("second"), handlers{"build": pause})
	cotaltest.OK(t, goal.Resume(w.ctx, token, "yes"))
	w.ends(goal, `succeeded "yes"`)
}

// A fire counts only if the broker's scheduler sent it from the matching schedule, in the instance's epoch.
func testFireOrigin(t *testing.T, w *world) {
	settle, i := w.settler(w.creds), w.serve(w.creds, handlers{"build": newGate().handle})
	step := with(w.step(ep.StepCheckpoint, w.submit("build", 1).ID), func(s *ep.Settle) { s.Name, s.ForMs = "a", 1 })
	timer := cotaltest.Must(settle(step))(t).Checkpoint.Timer
	name, stream := ep.Token(w.def.Endpoint), cotaltest.Name.Stream("EPT")
	schedules := store.Stream(w.Dial("timer-writer", "authority", nil), stream)
	fires := &store.Durable{Conn: w.DialInstance("authority", w.def.Endpoint, i.Self), Stream: stream, Name: "fire_" + i.Self.Instance + "-" + name}
	subject := func(rest string) string { return cotaltest.Name.Subject("ept", name, i.Self.Instance, rest) }
	for n, c := range []struct{ armed, fire, want string }{
		{"1.other", "1." + timer.ID, ep.CheckpointWaiting},
		{"2." + timer.ID, "2." + timer.ID, ep.CheckpointWaiting},
		{"1." + timer.ID, "1." + timer.ID, ep.CheckpointExpired},
	} {
		cotaltest.Must(schedules.Append(w.ctx, subject(c.armed+".armed"), cotaltest.Must(ep.Marshal(timer))(t),
			nats.Header{"Nats-Schedule": {"@at 2000-01-01T00:00:00Z"}, "Nats-Schedule-Target": {subject(c.fire + ".fire")}}))(t)
		cotaltest.Await(t, "the fire", func() bool { return cotaltest.Must(fires.Info(w.ctx))(t).AckFloor.Consumer > uint64(n) })
		equal(t, c.want, cotaltest.Must(settle(step))(t).Checkpoint.State)
	}
}
