package queue

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// member is one subscription of a group.
type member struct {
	feed     *feed
	holder   cbqs.Key
	served   chan *pull
	deferred atomic.Bool // see [cbqs.DeferAttempts]

	// Only Next uses these.
	anySize bool            // the first record of a pull needs no credit
	asked   bool            // a pull is outstanding
	held    []cbqs.Delivery // leased, and not returned yet
}

// pull is a member's request for records. The feed fills it under the queue's lock.
type pull struct {
	*member
	ctx        context.Context // of the request; it ends some time before the member withdraws the pull
	credit     uint64          // remaining credit
	first      bool            // deliver the first record even if it exceeds the credit
	deliveries []cbqs.Delivery
	needed     uint32
}

func (q *Queue) join(ctx context.Context, source *cbqs.GroupSource, holder cbqs.Key) (*member, error) {
	exists := func() error {
		_, err := q.state.group(source.LaneID, source.GroupID)
		return err
	}
	if err := q.await(ctx, exists); err != nil {
		return nil, err
	}
	if err := q.enter(ctx); err != nil {
		return nil, err
	}
	defer q.mu.Unlock()
	if err := exists(); err != nil {
		return nil, err
	}
	f := q.feeds[source.GroupID]
	if f == nil || f.life.Err() != nil {
		f = q.startFeed(source)
	}
	f.members++
	return &member{feed: f, holder: holder, served: make(chan *pull, 1)}, nil
}

func (m *member) leave() {
	f := m.feed
	f.q.mu.Lock()
	defer f.q.mu.Unlock()
	f.withdraw(m)
	if f.members--; f.members == 0 {
		f.stop()
	}
}

func (m *member) next(ctx context.Context, credit uint64) ([]cbqs.Delivery, uint32, error) {
	for len(m.held) == 0 {
		p, err := m.requestLeases(ctx, credit)
		if err != nil {
			return nil, 0, err
		}
		if m.held = p.deliveries; uint64(p.needed) > credit {
			return nil, p.needed, nil
		}
	}
	if deliveries := m.held; m.anySize {
		m.held = nil
		return deliveries, 0, nil
	}
	n := 0
	for ; n < len(m.held); n++ { // all fit the credit, unless an earlier call asked with more credit
		size := uint64(leaseOverhead + len(m.held[n].Payload))
		if size > credit && n == 0 {
			return nil, uint32(size), nil
		} else if size > credit {
			break
		}
		credit -= size
	}
	deliveries := m.held[:n:n]
	m.held = slices.Clone(m.held[n:])
	return deliveries, 0, nil
}

// requestLeases waits for the member's turn. If ctx ends after the feed has leased records, the next call gets them.
func (m *member) requestLeases(ctx context.Context, credit uint64) (*pull, error) {
	f := m.feed
	if !m.asked {
		f.q.mu.Lock()
		f.waiting = append(f.waiting, &pull{member: m, ctx: ctx, credit: credit, first: m.anySize})
		m.asked = true
		f.q.mu.Unlock()
		f.wake()
	}
	select {
	case p := <-m.served:
		m.asked = false
		return p, nil
	case <-ctx.Done():
		f.q.mu.Lock()
		defer f.q.mu.Unlock()
		m.asked = !f.withdraw(m)
		return nil, ctx.Err()
	}
}

func (m *member) blocked() error {
	q := m.feed.q
	q.mu.Lock()
	defer q.mu.Unlock()
	g := q.state.groups[m.feed.id]
	if g == nil {
		return nil
	}
	return q.stall(g, m.holder)
}
