package cotal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	defaultConcurrency = 32
	pullWait           = 2 * time.Second
	progressInterval   = 10 * time.Second // how often the broker is told that a delivery is still in progress
	handInWait         = 2 * time.Second  // how long a stopping service may take to report its last outcomes
)

// journal is the part of a [Service] that runs accepted submissions.
type journal struct {
	*Service
	// When the service stops, these end in order: intake (taking work), work (the handlers), life (reporting outcomes).
	intake, work, life          context.Context
	endIntake, endWork, endLife context.CancelFunc

	slots   chan struct{} // each running handler takes one slot
	loops   sync.WaitGroup
	runs    sync.WaitGroup
	changes changeListeners

	mu   sync.Mutex
	held map[string]*store.Delivery // keyed by subject
}

func newJournal(s *Service) *journal {
	j := &journal{Service: s, slots: make(chan struct{}, cmp.Or(max(s.Concurrency, 0), defaultConcurrency)), held: map[string]*store.Delivery{}}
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
	sources := map[*store.Durable]func(*store.Delivery){j.effects(): j.takeEffect}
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
		j.loops.Go(func() { j.pull(d, take) })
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

// pull passes deliveries to take. It fetches no more than there are free handlers, and leaves the rest to other instances.
func (j *journal) pull(d *store.Durable, take func(*store.Delivery)) {
	defer func() {
		for _, m := range d.Drain() {
			j.later(m.Reply, 0)
		}
	}()
	for reconnects := d.Conn.Stats().Reconnects; j.acquire(j.intake) == nil; {
		<-j.slots
		batch, err := d.Fetch(j.intake, max(cap(j.slots)-len(j.slots), 1), pullWait)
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

func (j *journal) acquire(ctx context.Context) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	select {
	case j.slots <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// hold records that a run is working on the delivery. It returns false if another run already is.
func (j *journal) hold(m *store.Delivery) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.held[m.Subject] != nil {
		return false
	}
	j.held[m.Subject] = m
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
		for _, m := range j.held {
			_ = j.authority.Publish(m.Reply, []byte(store.InProgress)) // if this is lost, the run's claim still keeps other instances out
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
