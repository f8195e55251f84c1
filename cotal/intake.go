package cotal

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/cotal/internal/turns"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	maxWaiting       = 1024                   // submissions that wait in one instance for a slot
	peekPause        = 250 * time.Millisecond // how often an instance without a free slot looks for the work of other callers
	crowdedPause     = 2 * time.Second        // how often the runs of a crowded queue ask whether their work has ended
	pullWait         = 2 * time.Second
	progressInterval = 10 * time.Second // how often the broker is told that a delivery is still in progress
	handInWait       = 2 * time.Second  // how long a stopping service may take to report its last outcomes
)

// journal is the part of a [Service] that runs accepted submissions.
type journal struct {
	*Service
	// When the service stops, these end in order: intake (taking work), work (the handlers), life (reporting outcomes).
	intake, work, life          context.Context
	endIntake, endWork, endLife context.CancelFunc

	slots   *turns.Slots // each running handler takes one slot
	loops   sync.WaitGroup
	runs    sync.WaitGroup
	changes changeListeners
	peeked  time.Time     // of the last pull for effects; only their loop uses it
	asking  chan struct{} // a lock: waiting runs ask one at a time, so that they do not delay the running ones

	mu   sync.Mutex
	held map[string]*run // keyed by the subject of its delivery
}

func newJournal(s *Service) *journal {
	j := &journal{Service: s, slots: turns.New(turns.DefaultSlots, turns.DefaultEach), held: map[string]*run{}, asking: make(chan struct{}, 1)}
	if s.Concurrency > 0 {
		j.slots = turns.New(s.Concurrency, s.Concurrency)
	}
	j.life, j.endLife = context.WithCancel(s.conn.life)
	j.work, j.endWork = context.WithCancel(j.life)
	j.intake, j.endIntake = context.WithCancel(j.work)
	return j
}

// start checks the configuration of the instance's durables, and starts consuming them.
func (j *journal) start(ctx context.Context) error {
	if !j.Contract.Journaled() {
		return nil
	} else if j.authority == nil {
		return ep.Refuse(ep.PermissionDenied, "the credential may not read the durables of %s: cotalctl endpoint add writes a new one", j.Endpoint)
	}
	effects := j.effects()
	sources := map[*store.Durable]func(*store.Delivery){effects: j.takeEffect}
	for _, pool := range j.Contract.Pools() {
		if own, err := j.worksPool(pool); err != nil {
			return err
		} else if own {
			sources[j.pool(pool)] = func(m *store.Delivery) { j.takeItem(pool, m) }
		} else if err := j.pool(pool).GiveBack(ctx); err != nil {
			return err
		}
	}
	for d := range sources {
		// This redelivers all pending messages, even those of other instances. The commit service keeps running work from being taken over.
		if err := d.GiveBack(ctx); err != nil {
			return err
		}
	}
	for d, take := range sources {
		j.loops.Go(func() { j.pull(d, d == effects, take) })
	}
	j.loops.Go(j.reportProgress)
	j.loops.Go(j.followChanges)
	if j.hasTimers() {
		j.loops.Go(j.consumeFires)
	}
	return nil
}

// stop takes no more work, lets the handlers run until the context patience ends, and has the remaining messages redelivered.
func (j *journal) stop(patience context.Context) {
	j.endIntake()
	for {
		j.mu.Lock()
		left := len(j.held)
		j.mu.Unlock()
		if left == 0 || j.failed.Err() != nil || retry.Sleep(patience, 10*time.Millisecond) != nil {
			break
		}
	}
	j.endWork()
	defer time.AfterFunc(handInWait, j.endLife).Stop()
	j.loops.Wait()
	j.runs.Wait()
	if j.authority != nil {
		_ = j.authority.FlushTimeout(handInWait) // on failure the deliveries return after ack_wait
	}
}

// fetch gets no more deliveries than there are free handlers, and leaves the rest to other instances. With peek it also looks past a backlog
// now and then, so that each caller gets its turn. That pull does not wait, so an instance with a free handler is served first.
func (j *journal) fetch(d *store.Durable, peek bool) ([]*store.Delivery, error) {
	free, waiting, released := j.slots.State()
	var due <-chan time.Time
	switch {
	case free > 0 && (waiting == 0 || !peek):
		if peek {
			defer func() { j.peeked = time.Now() }()
		}
		return d.Fetch(j.intake, free, pullWait)
	case peek && waiting < maxWaiting:
		pause := peekPause
		if free > 0 {
			pause /= 10
		}
		due = time.After(time.Until(j.peeked.Add(pause)))
	}
	select {
	case <-due:
		batch, err := d.Fetch(j.intake, store.MaxBatch, 0)
		if len(batch) < store.MaxBatch {
			j.peeked = time.Now()
		}
		return batch, err
	case <-released:
	case <-j.intake.Done():
	}
	return nil, nil
}

// pull passes deliveries to take.
func (j *journal) pull(d *store.Durable, peek bool, take func(*store.Delivery)) {
	defer func() {
		for _, m := range d.Drain() {
			j.later(m.Reply, 0)
		}
	}()
	for reconnects := d.Conn.Stats().Reconnects; j.intake.Err() == nil; {
		batch, err := j.fetch(d, peek)
		for _, m := range batch {
			take(m)
		}
		if now := d.Conn.Stats().Reconnects; err == nil && now != reconnects { // deliveries may have been lost on the way
			if err = d.GiveBack(j.intake); err == nil {
				reconnects = now
			}
		}
		if err != nil && !j.backOff(err) {
			return
		}
	}
}

// backOff backs off after a durable has failed, and reports whether to retry. A deleted or reconfigured durable ends the service.
func (j *journal) backOff(err error) bool {
	if errors.Is(err, store.ErrEdited) || store.CodeOf(err) == store.CodeNoConsumer {
		j.fail(err)
		return false
	}
	return retry.Sleep(j.intake, bounce) == nil
}

// hold records that a run has a delivery. It returns false if another run already has.
func (j *journal) hold(r *run) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	if other := j.held[r.delivery.Subject]; other != nil {
		if other.offered.Load() {
			j.later(r.delivery.Reply, bounce)
		}
		return false
	}
	j.held[r.delivery.Subject] = r
	j.activity.begin()
	return true
}

func (j *journal) drop(m *store.Delivery) {
	j.mu.Lock()
	defer j.mu.Unlock()
	delete(j.held, m.Subject)
	j.activity.end()
}

func (j *journal) reportProgress() {
	for retry.Sleep(j.work, progressInterval) == nil {
		j.mu.Lock()
		for _, r := range j.held {
			if !r.offered.Load() {
				_ = j.authority.Publish(r.delivery.Reply, []byte(store.InProgress)) // if this is lost, the run's claim still keeps other instances out
			}
		}
		j.mu.Unlock()
	}
}

// later asks for a redelivery after a delay. If the request is lost, the message is redelivered after ack_wait.
func (j *journal) later(ackSubject string, after time.Duration) {
	_ = j.authority.Publish(ackSubject, fmt.Appendf(nil, `%s {"delay":%d}`, store.Nak, max(after, time.Millisecond)))
}

// acknowledge acknowledges work whose end is stored as a terminal fact. If the ack is lost, the redelivery finds that fact.
func (j *journal) acknowledge(ackSubject string) {
	ctx, cancel := context.WithTimeout(j.life, progressInterval)
	defer cancel()
	_ = store.Reply(ctx, j.authority, ackSubject, store.Ack)
}

// settleOnce sends one step of a run, such as claim or finish, to the commit service. If this instance was taken over, [Service.Run] ends.
func (s *Service) settleOnce(ctx context.Context, step ep.Settle) (answer ep.Settled, err error) {
	step.Endpoint, step.Incarnation = s.Endpoint, s.Self
	err = s.conn.askServices(ctx, ep.SettleCommand, step, &answer)
	if refusal, ok := errors.AsType[*Error](err); ok && refusal.Has(ep.Superseded) {
		s.fail(ep.Refuse(refusal.Code, "%s", refusal.Message))
	} else if err == nil && answer.Unsigned != nil {
		if err := s.signReceipt(ctx, *answer.Unsigned); err != nil {
			return ep.Settled{}, err
		}
	}
	return answer, err
}

// settle is settleOnce with retries while the services are unavailable.
func (s *Service) settle(ctx context.Context, step ep.Settle) (answer ep.Settled, err error) {
	err = s.conn.retry(ctx, 0, func(ctx context.Context) (err error) { answer, err = s.settleOnce(ctx, step); return err })
	return answer, err
}

// activity tracks how long an instance has been idle.
type activity struct {
	mu    sync.Mutex
	busy  int
	since time.Time
}

func (a *activity) begin() { a.mu.Lock(); a.busy++; a.mu.Unlock() }
func (a *activity) end()   { a.mu.Lock(); a.busy--; a.mu.Unlock(); a.until(time.Now()) }

func (a *activity) until(t time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if t.After(a.since) {
		a.since = t
	}
}

func (a *activity) idleFor() time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.busy > 0 || a.since.IsZero() {
		return 0
	}
	return max(time.Since(a.since), 0)
}

// Idle returns nil once the running instance has had no call, no accepted work and no leased item for the duration d, or the error
// of ctx. An endpoint that is started on demand should then cancel the context of [Service.Run].
func (s *Service) Idle(ctx context.Context, d time.Duration) error {
	d = max(d, time.Millisecond)
	for s.activity.idleFor() < d {
		if err := retry.Sleep(ctx, d-s.activity.idleFor()); err != nil {
			return err
		}
	}
	return nil
}
