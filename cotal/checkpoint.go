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
	step ep.Settle // that reads it

	mu     sync.Mutex
	status ep.CheckpointStatus
}

// Checkpoint makes the goal's checkpoint of that name, which the goal's caller holds. After a restart the handler runs from its
// start, and gets the same checkpoint as it stands: with its first deadline, and perhaps resumed.
func (r *Request) Checkpoint(ctx context.Context, name string, within time.Duration) (*Checkpoint, error) {
	return r.CheckpointFor(ctx, r.Caller, name, within)
}

// CheckpointFor is [Request.Checkpoint] with another holder.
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

// update takes a step. For a timer that this run has not seen, it asks for the schedule and reports that the goal waits.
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
	// This is the reconciler: a request that was lost, or armed for an earlier epoch, is made again. A second one does no harm.
	if timer != old || time.Now().UnixMilli() > timer.Deadline {
		_, _ = c.run.send(ctx, "EPT_REQ", c.run.subject("ept", timer.ID, "schedule"), timer)
	}
	if timer != old {
		c.run.report(ctx, ep.GoalStatus{State: ep.GoalWaiting, Checkpoint: &timer})
	}
	return c.status, nil
}

// Extend moves the deadline to that long from now. It may be called while [Checkpoint.Wait] runs.
func (c *Checkpoint) Extend(ctx context.Context, within time.Duration) error {
	c.mu.Lock()
	next := ep.Timer{ID: c.Token, Generation: c.status.Timer.Generation + 1, Deadline: time.Now().Add(within).UnixMilli()}
	c.mu.Unlock()
	_, err := c.update(ctx, ep.Settle{Step: ep.StepExtend, Timer: next})
	return err
}

// Wait returns when the checkpoint is resumed, with the answer that the holder has named. If it has expired, the error has the code
// expired. Return any error from the handler. A handler that waits does not count towards [Service.Concurrency].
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
			return status.SettledAnswerID, c.goOn(ctx, status)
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

func (c *Checkpoint) goOn(ctx context.Context, status ep.CheckpointStatus) error {
	if err := c.run.takeSlot(ctx); err != nil {
		return err
	}
	if c.run.report(ctx, ep.GoalStatus{State: ep.GoalRunning}); status.State != ep.CheckpointResumed {
		return ep.Errorf(ep.Expired, ep.Unknown, "checkpoint %s has not been resumed in time", c.step.Name)
	}
	return c.run.request.reauthorize(ctx)
}

func (s *Service) hasTimers() bool {
	return slices.Contains(s.user.Publish, s.subject("ept", "*.schedule"))
}

// consumeFires pulls the instance's fires, because the broker delivers them to no subscriber.
func (j *journal) consumeFires() {
	name := ep.Token(j.Endpoint)
	fires := &store.Durable{Conn: j.authority, Stream: j.conn.space.Stream("EPT"), Name: "fire_" + j.Self.Instance + "-" + name,
		Filter: j.conn.space.Subject("ept", name, j.Self.Instance, "*.*.fire")}
	for j.outlast(fires.Consume(j.intake, store.MaxBatch, j.handleFires)) {
	}
}

// handleFires drops a fire that it cannot use: a goal that waits beyond its deadline asks for another.
func (j *journal) handleFires(ctx context.Context, batch []*store.Delivery) error {
	for _, m := range batch {
		if timer, ok := j.genuine(m); ok {
			_, _ = j.settle(ctx, ep.Settle{Step: ep.StepFire, Timer: timer})
		}
		if err := m.Answer(ctx, store.Ack); err != nil {
			return err
		}
	}
	return nil
}

// genuine reads a fire of this epoch that the broker's scheduler has made from its own sibling (§13.12). The commit service
// compares generation and deadline with the record.
func (j *journal) genuine(m *store.Delivery) (timer ep.Timer, ok bool) {
	err := ep.UnmarshalClosed(m.Data, &timer)
	return timer, err == nil && m.Subject == j.subject("ept", timer.ID, "fire") &&
		m.Header.Get("Nats-Scheduler") == strings.TrimSuffix(m.Subject, "fire")+"armed"
}
