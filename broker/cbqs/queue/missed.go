package queue

import (
	"context"
	"maps"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/group"
	"github.com/cotalctl/cotalctl/broker/cbqs/store"
)

// A group misses the records that retention drops before it has seen them. In a stream with one lane, those are all below the floor. With
// several lanes, they must be read before they are purged.
const (
	missedBytes = 256 << 10       // of one read
	missedTime  = 2 * time.Second // for so long, the counting may delay a purge
)

// uncounted returns where a group's count of missed records goes on, and whether it is below the floor. It runs under the lock.
func (q *Queue) uncounted(g *group.Group, floor uint64) (from store.Place, behind bool) {
	from.Sequence, from.Stored = g.Frontier()
	if counted := q.state.counted[g.Config().GroupID]; counted.Sequence >= from.Sequence {
		from = counted
	}
	return from, from.Sequence < floor && q.paused() == nil && q.qs.config.Store.TakesState() == nil
}

// countMissed counts what a group has missed up to the present floor. The lock must not be held.
func (q *Queue) countMissed(ctx context.Context, id uint64) error {
	var from, next store.Place
	var missed uint64
	for floor := q.log.Floor(); ; {
		if err := q.enter(ctx); err != nil {
			return err
		}
		g := q.state.groups[id]
		if g == nil {
			q.mu.Unlock()
			return nil
		}
		at, behind := q.uncounted(g, floor)
		if behind && q.state.lastLane == 0 {
			q.miss(g, floor-at.Sequence, store.Place{Sequence: floor}, floor)
		} else if behind && at == from { // otherwise the group has moved during the read
			q.miss(g, missed, next, floor)
		}
		from, behind = q.uncounted(g, floor)
		lane := g.Config().LaneID
		q.mu.Unlock()
		if !behind {
			return nil
		}
		var err error
		if missed, next, err = q.log.CountBelow(ctx, lane, from, floor, missedBytes); err != nil {
			return err
		}
	}
}

func (q *Queue) miss(g *group.Group, records uint64, next store.Place, floor uint64) {
	q.state.counted[g.Config().GroupID] = next
	if records > 0 {
		q.writeFloor() // or a restart could bring back records that the group has passed
		g.Miss(records, min(next.Sequence, floor))
		q.settle(g)
	}
}

// countBeforePurge counts for all groups. A purge makes room, so it goes ahead if this fails.
func (q *Queue) countBeforePurge(ctx context.Context, floor uint64) {
	ctx, cancel := context.WithTimeout(ctx, missedTime)
	defer cancel()
	if q.enter(ctx) != nil {
		return
	}
	maps.DeleteFunc(q.state.counted, func(id uint64, _ store.Place) bool { return q.state.groups[id] == nil })
	var due []uint64
	for id, g := range q.state.groups {
		if _, behind := q.uncounted(g, floor); behind {
			due = append(due, id)
		}
	}
	q.mu.Unlock()
	for _, id := range due {
		if err := q.countMissed(ctx, id); err != nil {
			q.qs.warn("some records that groups have missed are not counted", q.id, err)
			return
		}
	}
}
