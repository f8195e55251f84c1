//go:build integration

package commit_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/creds"
	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/ep"
)

func TestSettle(t *testing.T) {
	shared(t, map[string]func(*testing.T, *world){"foreign": testForeign, "fires": testFires, "damage": testDamage,
		"answer ids": testAnswerIDs, "claim": testClaimOutlastsAnOutage})
}

// settler returns a function that calls settle directly, as a program in another language would.
func (w *world) settler(file []byte) func(any) (ep.Settled, error) {
	u := cotaltest.Must(creds.Parse(file))(w.t).Users[0]
	nc := cotaltest.Must(natstest.Dial(w.URL, nats.UserJWTAndSeed(u.JWT, u.Seed), nats.CustomInboxPrefix(u.Inbox())))(w.t)
	w.t.Cleanup(nc.Close)
	caller := cotaltest.Must(rail.NewCaller(nc, cotaltest.Name, ep.Caller{ID: u.Tag("principal"), UID: u.Tag("uid")}))(w.t)
	return func(step any) (settled ep.Settled, err error) {
		for { // the commit service may not know the endpoint yet
			answer, err := caller.Call(w.ctx, rail.Call{Op: ep.DeliveryContract().Commands[ep.SettleCommand].Op(ep.Delivery), Mode: ep.Self, Args: step})
			if err == nil {
				return settled, ep.UnmarshalClosed(answer.Data, &settled)
			} else if ep.CodeOf(err) != ep.Unavailable {
				return settled, err
			}
		}
	}
}

// step returns a settle request from the first instance about one of alice's submissions.
func (w *world) step(name, id string) ep.Settle {
	return ep.Settle{Step: name, Endpoint: w.def.Endpoint, Incarnation: w.open(w.creds, nil).Self, Caller: w.alice.Self(), ID: id}
}

func with(step ep.Settle, change func(*ep.Settle)) ep.Settle { change(&step); return step }

func testForeign(t *testing.T, w *world) {
	other, settle := newWorld(t, w.Space), w.settler(w.creds)
	w.renew()
	goal, job, note := w.submit("coach", nil, targetOf(w)), w.submit("job", 1), w.submit("note", 1)
	good := with(w.step(ep.StepFinish, goal.ID), func(s *ep.Settle) { s.State, s.Data = ep.GoalSucceeded, []byte("1") })
	theirs := other.step(ep.StepFinish, other.submit("note", 1).ID)

	refused(t, second(settle(theirs)), ep.PermissionDenied)
	refused(t, second(w.settler(other.creds)(good)), ep.PermissionDenied)
	refused(t, second(settle(map[string]any{"step": ep.StepFinish, "fingerprint": ep.Digest(nil)})), ep.BadRequest)
	refused(t, second(w.e.Submit(w.ctx, "build", 1, cotal.ID("rejected"), cotal.GoalID(goal.GoalID))), ep.Conflict)
	for name, c := range map[string]struct {
		change func(*ep.Settle)
		want   ep.Code
	}{
		"endpoint":      {func(s *ep.Settle) { s.Endpoint = theirs.Endpoint }, ep.PermissionDenied},
		"epoch":         {func(s *ep.Settle) { s.Epoch++ }, ep.Expired},
		"caller":        {func(s *ep.Settle) { s.Caller = theirs.Caller }, ep.NotFound},
		"rejected":      {func(s *ep.Settle) { s.ID = "rejected" }, ep.NotFound},
		"wildcard":      {func(s *ep.Settle) { s.ID = "*" }, ep.BadRequest},
		"step":          {func(s *ep.Settle) { s.Step = "accept" }, ep.BadRequest},
		"route":         {func(s *ep.Settle) { s.ID = job.ID }, ep.FailedPrecondition},
		"open state":    {func(s *ep.Settle) { s.State = ep.GoalRunning }, ep.BadRequest},
		"no error":      {func(s *ep.Settle) { s.State = ep.GoalCancelled }, ep.BadRequest},
		"output schema": {func(s *ep.Settle) { s.Data = []byte(`"one"`) }, ep.BadRequest},
	} {
		t.Run(name, func(t *testing.T) { refused(t, second(settle(with(good, c.change))), c.want) })
	}
	equal(t, ep.GoalAccepted, cotaltest.Must(goal.Status(w.ctx))(t).State)
	equal(t, ep.GoalAccepted, cotaltest.Must(job.Status(w.ctx))(t).State)

	first := cotaltest.Must(settle(good))(t)
	equal(t, &ep.Result{V: 1, GoalID: goal.GoalID, Fingerprint: goal.Decision.Fingerprint, State: ep.GoalSucceeded,
		OutcomeDigest: ep.Digest([]byte("1")), Data: []byte("1"), TS: first.Result.TS}, first.Result)
	equal(t, first, cotaltest.Must(settle(with(good, func(s *ep.Settle) { s.Data = []byte("2") })))(t))
	effect := cotaltest.Must(settle(w.step(ep.StepFinish, note.ID)))(t).Effect
	equal(t, &ep.Effect{V: 1, ID: note.ID, Fingerprint: note.Decision.Fingerprint, Caller: w.alice.Self(), SourceSeq: note.Decision.SourceSeq,
		TS: effect.TS, Outcome: "ran"}, effect)
}

// The outage may begin just before the next keep.
func testClaimOutlastsAnOutage(t *testing.T, w *world) {
	const keepEvery, outage = 10 * time.Second, 45 * time.Second
	settle := w.settler(w.creds)
	step := with(w.step(ep.StepClaim, w.submit("build", 1).ID), func(s *ep.Settle) { s.Run = "one" })
	first := cotaltest.Must(settle(step))(t).Claim.Until
	step.Step = ep.StepKeep
	cotaltest.Await(t, "a renewal", func() bool {
		asked := time.Now()
		until := cotaltest.Must(settle(step))(t).Claim.Until
		if left := time.UnixMilli(until + 1).Sub(asked); left < keepEvery+outage {
			t.Fatalf("the claim has %v left after a keep", left)
		}
		return until > first
	})
}

func testFires(t *testing.T, w *world) {
	settle := w.settler(w.creds)
	step := with(w.step(ep.StepCheckpoint, w.submit("build", 1).ID), func(s *ep.Settle) { s.Name, s.ForMs = "a", long })
	refused(t, second(settle(with(step, func(s *ep.Settle) { s.ForMs = 0 }))), ep.BadRequest)
	first := cotaltest.Must(settle(step))(t).Checkpoint.Timer
	take := func(name string, timer ep.Timer) (ep.Settled, error) {
		return settle(with(step, func(s *ep.Settle) { s.Step, s.Timer = name, timer }))
	}
	state := func(timer ep.Timer) string { return cotaltest.Must(take(ep.StepFire, timer))(t).Checkpoint.State }
	equal(t, ep.CheckpointWaiting, state(first)) // fired too early
	due := ep.Timer{ID: first.ID, Generation: 2, Deadline: 1}
	refused(t, second(take(ep.StepExtend, ep.Timer{ID: first.ID, Generation: 3, Deadline: 1})), ep.Conflict)
	cotaltest.Must(take(ep.StepExtend, due))(t)
	equal(t, ep.CheckpointWaiting, state(ep.Timer{ID: first.ID, Generation: 1, Deadline: 1})) // fired for another generation
	equal(t, ep.CheckpointExpired, state(due))
	refused(t, second(take(ep.StepExtend, ep.Timer{ID: first.ID, Generation: 3, Deadline: first.Deadline})), ep.Expired)
}

// Both the service and the caller must reject a terminal fact that does not match its acceptance.
func testDamage(t *testing.T, w *world) {
	settle := w.settler(w.creds)
	facts, records := w.stores()
	for name, damage := range map[string]func(*ep.Effect){
		"no outcome":        func(f *ep.Effect) { f.Outcome = "" },
		"both members":      func(f *ep.Effect) { f.Cancelled = &ep.Retirement{} },
		"half a member":     func(f *ep.Effect) { f.Outcome = "cancelled" },
		"other fingerprint": func(f *ep.Effect) { f.Fingerprint = ep.Digest(nil) },
	} {
		note := w.submit("note", 1)
		d := note.Decision
		fact := ep.Effect{V: 1, ID: d.ID, Fingerprint: d.Fingerprint, Caller: d.Caller, SourceSeq: d.SourceSeq, Outcome: "ran"}
		damage(&fact)
		cotaltest.Must(facts.Create(w.ctx, d.Work(cotaltest.Name, w.def.Endpoint).Fact("eff"), cotaltest.Must(ep.Marshal(fact))(t)))(t)
		if ep.CodeOf(second(settle(w.step(ep.StepFinish, d.ID)))) != ep.Internal || ep.CodeOf(second(note.Wait(w.ctx))) != ep.Internal {
			t.Errorf("an effect with %s is believed", name)
		}
	}
	d := w.submit("note", 1).Decision // only the service compares the sequence
	other := ep.Effect{V: 1, ID: d.ID, Fingerprint: d.Fingerprint, Caller: d.Caller, SourceSeq: d.SourceSeq + 1, Outcome: "ran"}
	cotaltest.Must(facts.Create(w.ctx, d.Work(cotaltest.Name, w.def.Endpoint).Fact("eff"), cotaltest.Must(ep.Marshal(other))(t)))(t)
	equal(t, ep.Internal, ep.CodeOf(second(settle(w.step(ep.StepFinish, d.ID)))))

	step := with(w.step(ep.StepCheckpoint, w.submit("build", 1).ID), func(s *ep.Settle) { s.Name, s.ForMs = "a", long })
	status := cotaltest.Must(settle(step))(t).Checkpoint
	status.State, status.SettledAnswerID = ep.CheckpointExpired, "yes"
	key := ep.CheckpointKey(w.def.Endpoint, status.Timer.ID, "status")
	cotaltest.Must(records.Append(w.ctx, key, cotaltest.Must(ep.Marshal(status))(t), nil))(t)
	equal(t, ep.Internal, ep.CodeOf(second(settle(step))))

	step.Name = "b"
	status = cotaltest.Must(settle(step))(t).Checkpoint
	fact := []byte(`{"v":1,"token":"` + status.Timer.ID + `","state":"resumed","generation":1,"answer":{},"ts":1}`)
	cotaltest.Must(facts.Create(w.ctx, cotaltest.Name.Subject("epf", ep.Token(w.def.Endpoint), "cp", status.Timer.ID), fact))(t)
	step.Step, step.Resume.Token = ep.StepResume, status.Timer.ID
	if _, err := settle(step); err == nil || !strings.Contains(err.Error(), "unknown") {
		t.Errorf("a settlement with an unknown key: %v", err)
	}
}

// testAnswerIDs stores the status and the fact of a settled checkpoint as another implementation would, and lets the service read them.
func testAnswerIDs(t *testing.T, w *world) {
	settle := w.settler(w.creds)
	facts, records := w.stores()
	step := with(w.step(ep.StepCheckpoint, w.submit("build", 1).ID), func(s *ep.Settle) { s.ForMs = long })
	for _, c := range []struct {
		name, state, inStatus, inFact string
		want                          ep.Code
	}{
		{"resumed", "resumed", `,"settledAnswerId":"yes"`, `,"answerId":"yes"`, ""},
		{"expired", "expired", ``, ``, ""},
		{"expired-status", "expired", `,"settledAnswerId":"yes"`, ``, ep.Internal},
		{"expired-fact", "expired", ``, `,"answerId":"yes"`, ep.Internal},
		{"expired-both", "expired", `,"settledAnswerId":"yes"`, `,"answerId":"yes"`, ep.Internal},
		{"no-token", "resumed", `,"settledAnswerId":"y.es"`, `,"answerId":"y.es"`, ep.Internal},
		{"open-status", "resumed", `,"answer":1`, ``, ep.Internal},
		{"open-fact", "resumed", ``, `,"answer":1`, ep.Internal},
	} {
		step.Name = c.name
		token := cotaltest.Must(settle(step))(t).Checkpoint.Timer.ID
		status := fmt.Appendf(nil, `{"state":%q,"timer":{"timerId":%q,"generation":1,"deadline":1},"settledAt":1%s}`, c.state, token, c.inStatus)
		fact := fmt.Appendf(nil, `{"v":1,"token":%q,"state":%q,"generation":1,"ts":1%s}`, token, c.state, c.inFact)
		cotaltest.Must(records.Append(w.ctx, ep.CheckpointKey(w.def.Endpoint, token, "status"), status, nil))(t)
		cotaltest.Must(facts.Create(w.ctx, cotaltest.Name.Subject("epf", ep.Token(w.def.Endpoint), "cp", token), fact))(t)
		equal(t, []any{c.name, c.want}, []any{c.name, ep.CodeOf(second(settle(step)))})
	}
}
