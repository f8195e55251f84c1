package cotal

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Checkpoint is a durable pause of a goal, until its holder resumes it or its deadline passes (§13.6).
type Checkpoint struct {
	Token string

	run  *run
	step ep.Settle // the step that reads this checkpoint

	mu     sync.Mutex
	status ep.CheckpointStatus
}

// Checkpoint creates the goal's checkpoint with the given name. Only the goal's caller may resume it. After a restart the handler runs
// again from the top and gets the existing checkpoint, which keeps its first deadline and may already be resumed.
func (r *Request) Checkpoint(ctx context.Context, name string, within time.Duration) (*Checkpoint, error) {
	return r.CheckpointFor(ctx, r.Caller, name, within)
}

// CheckpointFor is like [Request.Checkpoint], but holder may resume the checkpoint instead of the goal's caller.
func (r *Request) CheckpointFor(ctx context.Context, holder ep.Caller, name string, within time.Duration) (*Checkpoint, error) {
	if r.run == nil || r.GoalID == "" || !r.run.hasTimers() {
		return nil, r.onlyFor("an action of an instance with timers")
	}
	c := &Checkpoint{run: r.run, step: r.run.step(ep.StepCheckpoint)}
	c.step.Name, c.step.Holder, c.step.ForMs = name, holder, milliseconds(within)
	status, err := c.update(ctx, c.step)
	if err != nil {
		return nil, err
	}
	c.Token = status.Timer.ID
	return c, nil
}

// update sends a step to the commit service and stores the checkpoint's status. If the timer is new to this run, update schedules it and
// reports the goal as waiting.
func (c *Checkpoint) update(ctx context.Context, step ep.Settle) (ep.CheckpointStatus, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	answer, err := c.run.settle(ctx, step)
	if err != nil || answer.Checkpoint == nil {
		return c.status, ep.Errorf(cmp.Or(ep.CodeOf(err), ep.Internal), ep.Unknown, "checkpoint %s: %v", c.step.Name, err)
	}
	old, timer := c.status.Timer, answer.Checkpoint.Timer
	if c.status = *answer.Checkpoint; c.status.State != ep.CheckpointWaiting {
		return c.status, nil
	}
	// Repeat a schedule request that was lost or was made for an earlier epoch. A duplicate is harmless.
	if timer != old || time.Now().UnixMilli() > timer.Deadline {
		_, _ = c.run.send(ctx, "EPT_REQ", c.run.subject("ept", timer.ID, "schedule"), timer)
	}
	if timer != old {
		c.run.report(ctx, ep.GoalStatus{State: ep.GoalWaiting, Checkpoint: &timer})
	}
	return c.status, nil
}

// Extend sets the deadline to now plus within. It may be called while [Checkpoint.Wait] runs.
func (c *Checkpoint) Extend(ctx context.Context, within time.Duration) error {
	c.mu.Lock()
	next := ep.Timer{ID: c.Token, Generation: c.status.Timer.Generation + 1, Deadline: time.Now().Add(within).UnixMilli()}
	c.mu.Unlock()
	_, err := c.update(ctx, ep.Settle{Step: ep.StepExtend, Timer: next})
	return err
}

// Wait blocks until the checkpoint is resumed, and returns the answer id that the holder passed. If the checkpoint expires, the error has
// the code expired. The handler should return any error of Wait. A waiting handler does not count towards [Service.Concurrency].
func (c *Checkpoint) Wait(ctx context.Context) (answerID string, err error) {
	r := c.run
	if err := r.request.reauthorize(ctx); err != nil {
		return "", err
	}
	changed, stop := r.changes.listen(c.Token)
	defer stop()
	for overdue := 0; ; {
		status, err := c.update(ctx, c.step)
		if err != nil {
			return "", err
		} else if status.State != ep.CheckpointWaiting {
			return status.SettledAnswerID, c.afterWait(ctx, status)
		}
		r.freeSlot()
		left := time.Until(time.UnixMilli(status.Timer.Deadline))
		if left < 0 {
			overdue++
		}
		select {
		case <-changed:
		case <-time.After(min(max(left, 0)+time.Second+rail.Backoff(overdue), time.Minute)):
		case <-ctx.Done():
			return "", context.Cause(ctx)
		case <-r.intake.Done():
			r.parked.Store(true)
			return "", ErrEnded
		}
	}
}

func (c *Checkpoint) afterWait(ctx context.Context, status ep.CheckpointStatus) error {
	if err := c.run.takeSlot(ctx); err != nil {
		return err
	}
	if c.run.report(ctx, ep.GoalStatus{State: ep.GoalRunning}); status.State != ep.CheckpointResumed {
		return ep.Errorf(ep.Expired, ep.Unknown, "checkpoint %s has not been resumed in time", c.step.Name)
	}
	return c.run.request.reauthorize(ctx)
}

func (s *Service) hasTimers() bool {
	return slices.Contains(s.user().Publish, s.subject("ept", "*.schedule"))
}

// consumeFires pulls the instance's fired timers from the stream, because the broker does not deliver them to subscribers.
func (j *journal) consumeFires() {
	name := ep.Token(j.Endpoint)
	fires := &store.Durable{Conn: j.authority, Stream: j.conn.space.Stream("EPT"), Name: "fire_" + j.Self.Instance + "-" + name,
		Filter: j.conn.space.Subject("ept", name, j.Self.Instance, "*.*.fire")}
	for j.backOff(fires.Consume(j.intake, store.MaxBatch, j.handleFires)) {
	}
}

// handleFires passes fired timers to the commit service. It may drop one, because a goal that is past its deadline schedules its timer
// again.
func (j *journal) handleFires(ctx context.Context, batch []*store.Delivery) error {
	for _, m := range batch {
		if timer, ok := j.parseFire(m); ok {
			_, _ = j.settle(ctx, ep.Settle{Step: ep.StepFire, Timer: timer})
		}
		if err := m.Answer(ctx, store.Ack); err != nil {
			return err
		}
	}
	return nil
}

// parseFire parses a fired timer. It reports whether the timer is for this epoch and the broker's scheduler published it from the matching
// "armed" subject (§13.12). The commit service checks the generation and the deadline.
func (j *journal) parseFire(m *store.Delivery) (timer ep.Timer, ok bool) {
	err := ep.UnmarshalClosed(m.Data, &timer)
	return timer, err == nil && m.Subject == j.subject("ept", timer.ID, "fire") &&
		m.Header.Get("Nats-Scheduler") == strings.TrimSuffix(m.Subject, "fire")+"armed"
}
