package cotal

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cotalctl/cotalctl/cotal/internal/turns"
	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// The values of [context.Cause] for a journal handler's context. If the service stops, the cause is [context.Canceled].
var (
	ErrCancelled = fmt.Errorf("the caller has cancelled the goal: %w", context.Canceled)
	ErrEnded     = errors.New("the work has ended, or belongs to another run")
)

const (
	bounce = time.Second // redelivery delay for work that this instance cannot run now
	// A run first renews its claim after firstKeep, and then at growing intervals up to lastKeep.
	firstKeep, lastKeep = 500 * time.Millisecond, 10 * time.Second
)

// run is one attempt to execute an accepted submission, as an effect or as a pool item.
type run struct {
	*journal
	delivery *store.Delivery
	request  *Request
	template ep.Settle // names the acceptance, and the claim or the lease
	due      time.Time // an action's readiness deadline, or an item's expiry
	ended    chan struct{}

	cancelled atomic.Bool // the caller asked to cancel
	dropped   bool        // the handler was stopped from outside, and did not fail
	uncertain atomic.Bool // an earlier run had launched the effect
	parked    atomic.Bool // the handler has been told to leave the work to another run

	slotMu  sync.Mutex
	slot    *turns.Ticket
	offered atomic.Bool // it waits for its first slot, and other instances may take the work meanwhile
}

func (j *journal) effects() *store.Durable {
	name := ep.Token(j.Endpoint)
	return &store.Durable{Conn: j.authority, Stream: j.conn.space.Stream("EPF"), Name: "eff_" + name, Filter: j.conn.space.Subject("epf", name, "dec.>")}
}

// takeEffect starts the run for a delivered decision. It starts none for a rejection, or for work that is routed to a pool.
func (j *journal) takeEffect(m *store.Delivery) {
	d, err := ep.ParseDecision(j.conn.space, j.Endpoint, m.Subject, m.Data)
	if err != nil {
		return // leave it pending, so that an operator notices
	} else if d.Decision != ep.Accepted || d.Route != ep.Effects {
		_ = j.authority.Publish(m.Reply, []byte(store.Ack)) // if it is lost, the decision is skipped again
		return
	}
	r := j.newRun(d.Request, d.Caller, d.Fingerprint, d.SourceSeq)
	if r.template.Run = rand.Text(); d.ReadinessDeadlineMs != 0 {
		r.due = time.UnixMilli(d.TS + int64(d.ReadinessDeadlineMs))
	}
	r.start(m)
}

func (j *journal) newRun(accepted *ep.Request, caller ep.Caller, fingerprint string, sourceSeq uint64) *run {
	r := &run{journal: j, ended: make(chan struct{}), template: ep.Settle{Caller: caller, ID: accepted.ID}}
	r.request = &Request{Request: *accepted, Command: j.Contract.Commands[accepted.Op.Command], Caller: caller, Key: fingerprint,
		SourceSeq: sourceSeq, service: j.Service, run: r}
	if t := accepted.Target; t != nil {
		r.request.Target = new(t.Caller().Target()) // without the mapping revision, which was checked at acceptance
	} else if c := r.request.Command; c != nil && c.Targeted {
		r.request.Target = new(caller.Target())
	}
	return r
}

func (r *run) pooled() bool { return r.template.Run == "" }

// step builds a request to the commit service. For a pool item it uses the pool's equivalent of the named step.
func (r *run) step(name string) ep.Settle {
	step := r.template
	if step.Step = name; r.pooled() {
		step.Step = cmp.Or(map[string]string{ep.StepClaim: ep.StepLease, ep.StepKeep: ep.StepRenew, ep.StepYield: ep.StepRenew,
			ep.StepFinish: ep.StepCommit}[name], name)
		if name != ep.StepYield {
			step.ForMs = ep.MaxLeaseMs
		}
	}
	return step
}

// has reports whether this run still owns the work, according to the commit service's answer.
func (r *run) has(answer ep.Settled) bool {
	if l := answer.Lease; l != nil {
		return l.Settled == nil && l.Worker == r.conn.self && l.Attempt == r.template.Lease.Attempt && !answer.Retiring
	}
	return answer.Claim != nil && answer.Claim.Run == r.template.Run
}

// start runs the delivered work. It acknowledges the message once the work's end is stored, and otherwise has it redelivered.
func (r *run) start(m *store.Delivery) {
	r.delivery = m
	if !r.hold(r) {
		return
	}
	r.slot = r.slots.Ask(r.turnOf())
	r.runs.Go(func() {
		if err := r.awaitTurn(); errors.Is(err, ErrEnded) {
			r.freeSlot()
			r.acknowledge(m.Reply)
			r.drop(m)
			return
		} else if err != nil {
			r.freeSlot()
			r.drop(m)
			r.later(m.Reply, 0)
			return
		}
		answer, err := r.claim()
		if err == nil && r.has(answer) {
			answer, err = r.supervise(answer)
		} else {
			r.freeSlot()
		}
		if err == nil && answer.Done() {
			r.acknowledge(m.Reply)
			r.drop(m)
			return
		}
		pause := bounce
		if r.intake.Err() != nil {
			pause = 0
		} else if err != nil {
			pause = rail.Backoff(int(m.Attempt))
		}
		r.drop(m) // drop first, so that the redelivery finds no active run
		r.later(m.Reply, pause)
	})
}

// claim asks the commit service for the work, and retries until the instance stops. A stop does not cancel the request in flight: if the
// service granted it, other instances would have to wait for the claim to expire. Instead, claim waits for the answer and yields the work.
func (r *run) claim() (answer ep.Settled, err error) {
	err = r.conn.retry(r.intake, 0, func(ctx context.Context) (err error) {
		deadline, _ := ctx.Deadline()
		ctx, cancel := context.WithDeadline(r.work, deadline)
		defer cancel()
		answer, err = r.settleOnce(ctx, r.step(ep.StepClaim))
		return err
	})
	if err != nil || !r.has(answer) {
		return answer, err
	} else if answer.Lease != nil {
		r.template.Lease.FencingToken = answer.Lease.FencingToken
	}
	if stopping := r.intake.Err(); stopping != nil {
		return r.yield(stopping)
	}
	return answer, nil
}

// turnOf names the queue in which the run waits for a slot. A pool is worked in its own order, so each item counts alone.
func (r *run) turnOf() string {
	if r.pooled() {
		return r.delivery.Subject
	}
	return r.request.Caller.ID
}

// awaitTurn waits for the first slot. If that takes long, the run keeps its place but gives the delivery back, so that an instance with a free
// handler can take it. The claim decides which of them runs it.
func (r *run) awaitTurn() error {
	select {
	case <-r.slot.Granted():
	case <-r.intake.Done():
	case <-time.After(peekPause):
		if !r.pooled() {
			r.offered.Store(true)
			defer r.offered.Store(false)
			r.later(r.delivery.Reply, 0)
		}
	}
	for {
		select {
		case <-r.slot.Granted():
			return r.intake.Err()
		case <-r.intake.Done():
			return r.intake.Err()
		case <-time.After(crowdedPause):
		}
		if r.crowdsInVain() {
			return ErrEnded
		}
	}
}

// crowdsInVain reports whether the queue is crowded, and the run's work has ended. Cancelled work no longer counts in its caller's share, so it
// could fill the queue.
func (r *run) crowdsInVain() bool {
	if _, waiting, _ := r.slots.State(); waiting <= maxWaiting/2 || r.pooled() {
		return false
	}
	select {
	case r.asking <- struct{}{}:
		defer func() { <-r.asking }()
	case <-r.slot.Granted():
		return false
	}
	ctx, cancel := context.WithTimeout(r.intake, crowdedPause)
	defer cancel()
	answer, err := r.settleOnce(ctx, r.step(ep.StepKeep)) // without a claim, it only reads
	return err == nil && answer.Done()
}

// takeSlot waits for a slot after a checkpoint. It does not queue behind its caller's backlog.
func (r *run) takeSlot(ctx context.Context) error {
	r.slotMu.Lock()
	defer r.slotMu.Unlock()
	if r.slot != nil {
		return nil
	}
	r.slot = r.slots.Ask(r.turnOf() + " resumed")
	err := r.slot.Wait(ctx)
	if err != nil {
		r.slot.Release()
		r.slot = nil
	}
	return err
}

func (r *run) freeSlot() {
	r.slotMu.Lock()
	defer r.slotMu.Unlock()
	if r.slot != nil {
		r.slot.Release()
		r.slot = nil
	}
}

// supervise runs the handler. Meanwhile it renews the claim, and watches for a cancel, a deadline or a retirement.
func (r *run) supervise(granted ep.Settled) (ep.Settled, error) {
	var changed chan struct{}
	if l := granted.Lease; l != nil {
		r.request.Attempt = l.FencingToken
	} else if r.request.Attempt = granted.Claim.Attempt; r.request.GoalID != "" {
		var stop func()
		changed, stop = r.changes.listen(r.request.Key)
		defer stop()
	}
	ctx, interrupt := context.WithCancelCause(r.work)
	defer interrupt(ErrEnded)
	defer close(r.ended)
	outcome := make(chan ep.Settle, 1)
	go func() { outcome <- r.handle(ctx) }()
	for pause := firstKeep; ; pause = min(2*pause, lastKeep) {
		if left := time.Until(r.due); !r.due.IsZero() {
			pause = min(pause, max(left, firstKeep/5))
		}
		select {
		case step := <-outcome:
			return r.finish(step)
		case <-r.work.Done():
			return r.abandon(outcome)
		case <-changed:
		case <-time.After(pause):
		}
		if answer, err := r.keep(ctx, interrupt); transient(err) {
			pause = firstKeep
		} else if r.work.Err() == nil && !answer.Retiring && !r.has(answer) || answer.Done() {
			return answer, err
		}
	}
}

// keep renews the claim once, and interrupts the handler if its goal is cancelled or its target is being retired.
func (r *run) keep(handler context.Context, interrupt context.CancelCauseFunc) (ep.Settled, error) {
	ctx, cancel := context.WithTimeout(r.work, lastKeep/2)
	defer cancel()
	answer, err := r.settleOnce(ctx, r.step(ep.StepKeep))
	if answer.Retiring {
		r.dropped = true
		interrupt(ErrEnded)
	} else if r.has(answer) && answer.Claim != nil && answer.Claim.Cancel != "" && handler.Err() == nil {
		r.cancelled.Store(true)
		r.report(ctx, ep.GoalStatus{State: ep.GoalCancelling})
		interrupt(ErrCancelled)
	}
	return answer, err
}

// handle runs the handler, and returns the step that reports its outcome.
func (r *run) handle(ctx context.Context) ep.Settle {
	defer r.freeSlot()
	step, c := r.step(ep.StepFinish), r.request.Command
	if c == nil || c.Op(r.Endpoint) != r.request.Op {
		step.Error = ep.Refuse(ep.ContractMismatch, "%s was accepted under another contract", r.request.Op.Command)
		return step
	}
	r.report(ctx, ep.GoalStatus{State: ep.GoalRunning})
	step.Data, step.Error = rail.Run(c, func() (any, error) { return r.execute(ctx, r.request) })
	return step
}

// report asks the record writer to store a goal's status. The status is informational, so a failure does not stop the goal.
func (r *run) report(ctx context.Context, status ep.GoalStatus) {
	if r.request.GoalID != "" {
		ctx, cancel := context.WithTimeout(ctx, lastKeep)
		defer cancel()
		goal := ep.Work{Endpoint: r.Endpoint, Caller: r.request.Caller, ID: r.request.GoalID}
		_, _ = r.writeRecord(ctx, goal.Key("goal", "status"), status)
	}
}

// abandon waits briefly for the handler of a stopping service, and then yields the work to another run.
func (r *run) abandon(outcome chan ep.Settle) (ep.Settled, error) {
	select {
	case step := <-outcome:
		return r.finish(step)
	case <-time.After(handInWait / 2):
		return r.yield(r.work.Err())
	}
}

func (r *run) yield(why error) (ep.Settled, error) {
	ctx, cancel := context.WithTimeout(r.life, handInWait)
	defer cancel()
	answer, err := r.settleOnce(ctx, r.step(ep.StepYield)) // if this fails, the claim expires
	if answer.Done() {
		return answer, err
	}
	return answer, why
}

// finish reports the outcome, unless the handler could not run and the work must be retried.
func (r *run) finish(step ep.Settle) (ep.Settled, error) {
	failure, plain := step.Error, r.request.GoalID == "" && !r.pooled()
	switch {
	case failure == nil || r.cancelled.Load() || r.uncertain.Load():
	case r.dropped || r.work.Err() != nil || r.parked.Load():
		return r.yield(failure)
	case failure.Outcome == ep.NotExecuted && (transient(failure) || plain && failure.Code == ep.Unimplemented):
		return r.yield(failure)
	}
	if plain {
		step.Data = nil // an effect's terminal fact has no result
	} else if body, _ := ep.Marshal(step); int64(len(body)) > r.conn.nc.MaxPayload()-ep.FactRoom {
		step.Data, step.Error = nil, ep.Errorf(ep.ResourceExhausted, ep.Executed, "the result has %d bytes, which is too large for a fact", len(body))
	}
	step.State = r.state(step.Error)
	answer, err := r.settle(r.life, step)
	if refusal, ok := errors.AsType[*Error](err); ok && refusal.Code == ep.BadRequest { // for example, a number that overflows a double
		step.Data, step.Error = nil, ep.Errorf(ep.Internal, ep.Executed, "the result cannot be recorded: %s", refusal.Message)
		step.State = r.state(step.Error)
		return r.settle(r.life, step)
	}
	return answer, err
}

func (r *run) state(failure *Error) ep.State {
	switch {
	case r.request.GoalID == "":
		return ""
	case failure == nil:
		return ep.GoalSucceeded
	case r.uncertain.Load():
		return ep.GoalUncertain
	case r.cancelled.Load():
		return ep.GoalCancelled
	case failure.Code == ep.Expired:
		return ep.GoalExpired
	}
	return ep.GoalFailed
}
