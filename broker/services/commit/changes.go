package commit

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/wake"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	maxChanges     = 1024
	maxChangesWait = 30 * time.Second
)

// changes lists the goals and checkpoints that have changed recently, for the endpoint's instances to poll. A cancel or resume can arrive
// at any instance, and this is how the instance with the run learns of it. The entries are only hints; an instance that may have missed one
// gets Missed.
type changes struct {
	life   context.Context
	mu     sync.Mutex
	first  uint64 // the cursor before names[0]
	names  []string
	wakeup wake.Broadcast
}

// newChanges starts the cursor at the current time, so that the cursors of an earlier copy of the services are out of range.
func newChanges(life context.Context, now time.Time) *changes {
	return &changes{life: life, first: uint64(now.UnixMicro())}
}

func (c *changes) add(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.names = append(c.names, name); len(c.names) > maxChanges {
		c.first, c.names = c.first+1, c.names[1:]
	}
	c.wakeup.Send()
}

func (c *changes) since(cursor uint64) (ep.Settled, <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	answer := ep.Settled{Cursor: c.first + uint64(len(c.names))}
	if answer.Missed = cursor < c.first || cursor > answer.Cursor; !answer.Missed {
		answer.Changed = slices.Clone(c.names[cursor-c.first:])
	}
	return answer, c.wakeup.Next()
}

func (e *endpoint) awaitChanges(ctx context.Context, r *request) (ep.Settled, error) {
	answer, wakeup := e.changes.since(r.Cursor)
	if answer.Cursor == r.Cursor {
		select {
		case <-wakeup:
		case <-ctx.Done():
		case <-e.changes.life.Done():
		case <-time.After(time.Duration(min(r.ForMs, uint64(maxChangesWait.Milliseconds()))) * time.Millisecond):
		}
		answer, _ = e.changes.since(r.Cursor)
	}
	return answer, nil
}
