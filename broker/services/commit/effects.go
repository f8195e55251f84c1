package commit

import (
	"cmp"
	"context"
	"strconv"

	"github.com/cotalctl/cotalctl/wire/ep"
)

// A claim lasts claimMs, and is renewed once less than renewMs are left. It expires before JetStream redelivers the work (ack_wait). A run
// renews it every 10 s, so at least 48 s are left when a server is lost. Such an outage lasts at most 45 s.
const claimMs, renewMs = 58_000, 55_000

func isAction(d *ep.Decision) bool { return d.Request.GoalID != "" }

func (e *endpoint) claimKey(d *ep.Decision) string {
	w := e.work(d)
	w.ID = cmp.Or(d.Request.GoalID, d.ID)
	return w.Key("goaleff", strconv.FormatUint(d.SourceSeq, 10))
}

// ended reads the terminal fact, if there is one.
func (e *endpoint) ended(ctx context.Context, d *ep.Decision) (end ep.Settled, err error) {
	if isAction(d) {
		end.Result, err = get[ep.Result](ctx, e.facts, d.Goal(e.Space, e.name).Fact("goal", "result"))
	} else {
		end.Effect, err = get[ep.Effect](ctx, e.facts, e.work(d).Fact("eff"))
	}
	if err != nil || !end.Done() {
		return end, err
	}
	return e.accept(ctx, d, end)
}

// accept verifies that a terminal fact matches its acceptance (§13.9), and then calls follow.
func (e *endpoint) accept(ctx context.Context, d *ep.Decision, end ep.Settled) (ep.Settled, error) {
	if r := end.Result; r != nil && (r.V != 1 || r.Fingerprint != d.Fingerprint || !r.State.Terminal()) {
		return ep.Settled{}, damaged("the result of goal "+d.Request.GoalID, "it does not match its acceptance")
	}
	if f := end.Effect; f != nil && (f.V != 1 || f.Fingerprint != d.Fingerprint || f.SourceSeq != d.SourceSeq ||
		f.Outcome != map[bool]string{true: "ran", false: "cancelled"}[f.Cancelled == nil]) {
		return ep.Settled{}, damaged("the effect of "+d.ID, "it does not match its acceptance")
	}
	return e.follow(ctx, d, end)
}

// conclude stores the result of a goal, unless it already has one.
func (e *endpoint) conclude(ctx context.Context, d *ep.Decision, state ep.State, data []byte, failure *ep.Error) (ep.Settled, error) {
	result := ep.Result{V: 1, GoalID: d.Request.GoalID, Fingerprint: d.Fingerprint, State: state, Data: data, Error: failure, TS: e.now()}
	if data != nil {
		result.OutcomeDigest = ep.Digest(data)
	}
	winner, err := create(ctx, e.facts, d.Goal(e.Space, e.name).Fact("goal", "result"), result)
	if err != nil {
		return ep.Settled{}, err
	}
	return e.accept(ctx, d, ep.Settled{Result: winner})
}

func (e *endpoint) concludeEffect(ctx context.Context, d *ep.Decision) (ep.Settled, error) {
	winner, err := create(ctx, e.facts, e.work(d).Fact("eff"),
		ep.Effect{V: 1, ID: d.ID, Fingerprint: d.Fingerprint, Caller: d.Caller, SourceSeq: d.SourceSeq, TS: e.now(), Outcome: "ran"})
	if err != nil {
		return ep.Settled{}, err
	}
	return e.accept(ctx, d, ep.Settled{Effect: winner})
}

// claim takes, renews or releases the acceptance's [ep.Claim] for a run. The run may continue only if the returned claim names that run.
func (e *endpoint) claim(ctx context.Context, r *request) (answer ep.Settled, err error) {
	if !ep.ValidID(r.Run) {
		return answer, ep.Refuse(ep.BadRequest, "run must be 1 to 64 characters from A-Z a-z 0-9 _ -")
	} else if answer, err = e.ended(ctx, r.d); err != nil || answer.Done() {
		return answer, err
	} else if answer.Retiring, err = e.retiring(ctx, r.d); err != nil || answer.Retiring {
		return answer, err
	}
	if bound := int64(r.d.ReadinessDeadlineMs); bound != 0 && isAction(r.d) && e.now() >= r.d.TS+bound {
		return e.conclude(ctx, r.d, ep.GoalUncertain, nil, ep.Errorf(ep.DeadlineExceeded, ep.Unknown, "the goal did not succeed within %d ms", bound))
	}
	c, err := edit(ctx, e.records, e.claimKey(r.d), func(c *ep.Claim) error { advance(c, r, e.now()); return nil })
	if err == nil && c.Ended != (ep.ReceiptOutcome{}) { // a crash happened after the outcome was noted and before the fact was stored
		return e.concludeEffect(ctx, r.d)
	} else if err == nil && (c.Cancel == ep.Terminate || c.Cancel != "" && c.Run == "") {
		return e.concludeCancelled(ctx, r.d, c)
	}
	return ep.Settled{Claim: c}, err
}

func advance(c *ep.Claim, r *request, now int64) {
	// If an instance holds the claim and asks for it again with a new run, it has restarted. The claim then counts as free.
	if free := c.Until <= now || c.Instance == r.Instance; r.Step == ep.StepClaim && c.Run != r.Run && free {
		if c.Run = ""; c.Cancel == "" { // no run starts after a cancel
			*c = ep.Claim{V: 1, Instance: r.Instance, Run: r.Run, Attempt: c.Attempt + 1, Launched: c.Launched, Ended: c.Ended}
		}
	}
	switch {
	case c.Run != r.Run:
	case r.Step == ep.StepYield:
		c.Run, c.Until = "", 0
	case r.Step == ep.StepLaunch && c.Launched == "" && c.Cancel == "":
		c.Launched = r.Run
	case c.Until-now < renewMs:
		c.Until = now + claimMs
	}
}

func (e *endpoint) concludeCancelled(ctx context.Context, d *ep.Decision, c *ep.Claim) (ep.Settled, error) {
	outcome := ep.Unknown
	if c.Attempt == 0 {
		outcome = ep.NotExecuted
	}
	return e.conclude(ctx, d, ep.GoalCancelled, nil, ep.Errorf(ep.Cancelled, outcome, "the caller has cancelled the goal"))
}

// finish stores the terminal fact for the outcome that an instance reports.
func (e *endpoint) finish(ctx context.Context, r *request) (answer ep.Settled, err error) {
	d := r.d
	if answer.Retiring, err = e.leftToRetirement(ctx, r); err != nil || answer.Retiring {
		return answer, err
	}
	if !isAction(d) {
		if err := e.noteOutcome(ctx, r); err != nil {
			return answer, err
		}
		return e.concludeEffect(ctx, d)
	}
	if !r.State.Terminal() || (r.State == ep.GoalSucceeded) != (r.Error == nil) {
		return answer, ep.Refuse(ep.BadRequest, "the state must be succeeded without an error, or another terminal state with an error")
	}
	data, err := e.outcome(r)
	if err != nil {
		return answer, err
	}
	return e.conclude(ctx, d, r.State, data, r.Error)
}

// cancel records a cancellation in the claim, so that the run sees it on whichever instance it is. A goal that is not running ends at once.
func (e *endpoint) cancel(ctx context.Context, r *request) (answer ep.Settled, err error) {
	mode := cmp.Or(r.Cancel.Mode, ep.Graceful)
	if mode != ep.Graceful && mode != ep.Terminate || !ep.ValidID(r.ID) {
		return answer, ep.Refuse(ep.BadRequest, "a cancel needs the mode graceful or terminate, and the id of the call")
	}
	d, err := e.goal(ctx, r.Caller, r.Cancel.GoalID)
	if err != nil {
		return answer, err
	}
	defer e.changes.add(d.Fingerprint)
	if answer, err = e.ended(ctx, d); err != nil {
		return answer, err
	}
	c, err := edit(ctx, e.records, e.claimKey(d), func(c *ep.Claim) error {
		if answer.Done() {
			return nil
		} else if c.V, c.CancelID = 1, r.ID; c.Cancel != ep.Terminate {
			c.Cancel = mode
		}
		return nil
	})
	if err == nil && !answer.Done() && (c.Cancel == ep.Terminate || c.Until <= e.now()) {
		answer, err = e.concludeCancelled(ctx, d, c)
	}
	answer.Claim = c
	return answer, err
}

// goal returns the acceptance of one of the caller's own goals.
func (e *endpoint) goal(ctx context.Context, caller ep.Caller, goalID string) (*ep.Decision, error) {
	w := ep.Work{Space: e.Space, Endpoint: e.name, Caller: caller, ID: goalID}
	if !w.Valid() {
		return nil, ep.Refuse(ep.BadRequest, "caller or goalId is malformed")
	}
	unknown := ep.Refuse(ep.FailedPrecondition, "%s has no goal %s at %s", caller.ID, goalID, e.name)
	bind, err := get[ep.GoalBind](ctx, e.facts, w.Fact("goal", "bind"))
	if err != nil {
		return nil, err
	} else if bind == nil {
		return nil, unknown
	}
	d, err := e.acceptance(ctx, caller, bind.ID)
	if ep.CodeOf(err) == ep.NotFound || err == nil && d.Fingerprint != bind.Fingerprint {
		return nil, unknown
	}
	return d, err
}
