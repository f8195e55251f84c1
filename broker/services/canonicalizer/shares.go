package canonicalizer

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/broker/services/admission"
	"github.com/cotalctl/cotalctl/broker/services/internal/fair"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	// The instances of an endpoint see its oldest 1,024 unfinished submissions, and let their callers take turns. A caller that asks for an
	// allowance waits at allowedOpen. One that does not is rejected at mostOpen.
	allowedOpen, mostOpen = 256, 512

	// A caller may fill three quarters of a pool, unless the pool is smaller than this.
	leastSharedPool = 16

	// Facts are never removed (§13.12). So the bound limits how fast a caller adds to them.
	factsHalfLife = 24 * time.Hour
	factBytes     = 2 << 10 // what the facts and records of a submission take besides its arguments

	stepsOfWork = 3 // its claim and its result each cost about as much as the decision

	recountTime = 250 * time.Millisecond
)

// callers has what each caller uses of one endpoint. After a restart of the services it knows only of the unfinished actions.
type callers struct {
	mu     sync.Mutex
	queues map[queueKey]*queue
	facts  map[string]fair.Meter // by principal
	pruned time.Time
}

type queueKey struct {
	ep.Caller
	pool string // "" for the work that instances run
}

// queue has the work of a caller that may be unfinished.
type queue struct {
	used time.Time // guarded by the lock of callers

	mu      sync.Mutex
	ends    []string // the subjects of the facts that will end it, oldest first
	counted time.Time
}

func (all *callers) queueOf(key queueKey, now time.Time) *queue {
	all.mu.Lock()
	defer all.mu.Unlock()
	if now.Sub(all.pruned) > factsHalfLife {
		all.pruned = now
		maps.DeleteFunc(all.queues, func(_ queueKey, q *queue) bool { return now.Sub(q.used) > factsHalfLife })
		maps.DeleteFunc(all.facts, func(_ string, m fair.Meter) bool { return m.At(now, factsHalfLife) < factBytes })
	}
	if all.queues[key] == nil {
		all.queues[key] = new(queue)
	}
	all.queues[key].used = now
	return all.queues[key]
}

func (all *callers) addStored(who ep.Caller, more int, now time.Time) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.facts[who.ID] = all.facts[who.ID].Plus(float64(more), now, factsHalfLife)
}

// stored returns the bytes of facts that a caller has recently caused.
func (all *callers) stored(who ep.Caller, now time.Time) int64 {
	all.mu.Lock()
	defer all.mu.Unlock()
	return int64(all.facts[who.ID].At(now, factsHalfLife))
}

// charge notes a submission that this process has decided.
func (c *canonicalizer) charge(ctx context.Context, s *submission) {
	if c.shares.Bound(ctx) == 0 {
		return
	}
	d := s.decision
	c.shares.Charge(d.Caller.ID, stepsOfWork*time.Since(s.began), c.Now())
	c.callers.addStored(d.Caller, len(s.msg.Data)+factBytes, c.Now()) // the journal keeps a rejected one too
	if d.Decision == ep.Accepted {
		c.callers.addStored(d.Caller, len(s.msg.Data), c.Now())
		q := c.callers.queueOf(queueKey{d.Caller, d.Pool()}, c.Now())
		q.mu.Lock()
		defer q.mu.Unlock()
		q.ends = append(q.ends, admission.Completion(c.Space, c.endpoint, d))
	}
}

// recall notes a goal that an earlier process may have accepted.
func (c *canonicalizer) recall(goal ep.Work) {
	q := c.callers.queueOf(queueKey{Caller: goal.Caller}, c.Now())
	end := goal.Fact("goal", "result")
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.ends) < mostOpen && !slices.Contains(q.ends, end) {
		q.ends = append(q.ends, end)
	}
}

// places returns how many more submissions fit below a limit. It looks for finished work only when none seems to fit.
func (c *canonicalizer) places(ctx context.Context, key queueKey, limit int) (int, error) {
	q := c.callers.queueOf(key, c.Now())
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.ends) < limit {
		return limit - len(q.ends), nil
	}
	asked := q.ends
	if time.Since(q.counted) < recountTime {
		asked = asked[:min(len(asked), 16)]
	} else {
		defer func() { q.counted = time.Now() }()
	}
	var ended sync.Map
	err := store.Each(ctx, asked, func(ctx context.Context, subject string) error {
		fact, err := c.facts.Get(ctx, subject)
		if fact.Seq != 0 {
			ended.Store(subject, nil)
		}
		return err
	})
	q.ends = slices.DeleteFunc(q.ends, func(subject string) bool {
		_, has := ended.Load(subject)
		return has
	})
	return limit - len(q.ends), err
}

// allowance says how many submissions a caller may add to a queue that has the given places for it.
func (c *canonicalizer) allowance(ctx context.Context, key queueKey, limit int, bytes int64) (ep.Allowance, error) {
	who := wire.ShortID(key.ID)
	if stored := c.callers.stored(key.Caller, c.Now()); stored > bytes {
		return ep.Allowance{Refusal: fmt.Sprintf("%s has used up its share of the space: its recent submissions to %s take %s", who,
			c.endpoint, textfmt.Size(stored))}, nil
	}
	places, err := c.places(ctx, key, limit)
	if places <= 0 {
		return ep.Allowance{Refusal: fmt.Sprintf("%s already has %s at %s", who, textfmt.Count(limit-places, "unfinished submission"), c.endpoint)}, err
	}
	return ep.Allowance{Messages: places}, err
}

// allow is the endpoint's [fair.Gate].
func (c *canonicalizer) allow(ctx context.Context, who ep.Caller, want ep.Want) (ep.Allowance, error) {
	key, limit := queueKey{Caller: who}, allowedOpen
	address, _ := ep.ParseAddress(want.Subject) // the read service has checked it
	if command := c.contract.Commands[address.Command]; command != nil && command.Pool != "" {
		key.pool, limit = command.Pool, math.MaxInt // a full pool is a decision
	}
	allowed, err := c.allowance(ctx, key, limit, c.shares.Bound(ctx)*3/4)
	allowed.Messages = min(allowed.Messages, want.Messages)
	return allowed, err
}

// checkShare refuses work beyond its caller's share. capacity is that of its pool, if it has one.
func (c *canonicalizer) checkShare(ctx context.Context, d *ep.Decision, capacity uint64) error {
	bound, limit := c.shares.Bound(ctx), mostOpen
	if bound == 0 {
		return nil
	}
	if capacity >= leastSharedPool {
		limit = int(capacity - capacity/4)
	}
	allowed, err := c.allowance(ctx, queueKey{d.Caller, d.Pool()}, limit, bound)
	if err == nil && allowed.Messages == 0 {
		return ep.Refuse(ep.ResourceExhausted, "%s", allowed.Refusal)
	}
	return err
}
