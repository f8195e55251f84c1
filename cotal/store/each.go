package store

import (
	"context"
	"sync"
	"sync/atomic"
)

// Each runs do for all items, many at a time, so that their round trips overlap. The first error ends it.
func Each[T any](ctx context.Context, items []T, do func(context.Context, T) error) error {
	const inFlight = 128
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var next atomic.Int64
	var running sync.WaitGroup
	for range min(len(items), inFlight) {
		running.Go(func() {
			for i := next.Add(1) - 1; i < int64(len(items)) && ctx.Err() == nil; i = next.Add(1) - 1 {
				if err := do(ctx, items[i]); err != nil {
					cancel(err)
				}
			}
		})
	}
	running.Wait()
	return context.Cause(ctx)
}
