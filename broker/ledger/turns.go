package ledger

import (
	"context"
	"sync"
	"sync/atomic"
)

// turns is a set of named locks. A lock exists only while a goroutine holds it or waits for it.
type turns struct {
	mu    sync.Mutex
	named map[string]*turn
	clock atomic.Uint64 // logical clock that orders calls of Gate.Finish against its writes
}

type turn struct {
	held  chan struct{}
	users int // guarded by turns.mu

	// For a gate: the clock just before its last confirming write, and the generation that the write confirmed.
	confirmed, generation uint64
}

func (ts *turns) take(ctx context.Context, name string) (t *turn, release func(), err error) {
	ts.mu.Lock()
	if t = ts.named[name]; t == nil {
		if ts.named == nil {
			ts.named = map[string]*turn{}
		}
		t = &turn{held: make(chan struct{}, 1)}
		ts.named[name] = t
	}
	t.users++
	ts.mu.Unlock()
	leave := func() {
		ts.mu.Lock()
		defer ts.mu.Unlock()
		if t.users--; t.users == 0 {
			delete(ts.named, name)
		}
	}
	select {
	case t.held <- struct{}{}:
		return t, func() { <-t.held; leave() }, nil
	case <-ctx.Done():
		leave()
		return nil, nil, ctx.Err()
	}
}
