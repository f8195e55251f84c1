package duty

import (
	"context"
	"time"

	"github.com/cotalctl/cotalctl/wire/ep"
)

// Rooms is a [Plane] that charges stored messages to their senders.
type Rooms interface {
	// Bound returns the bytes that senders share in each stream, or 0 if the space has no shares.
	Bound(ctx context.Context) (int64, error)
	// Allow answers for direct messages and tasks.
	Allow(ctx context.Context, want ep.Want) (ep.Allowance, error)
	Dropped(ctx context.Context) ([]ep.Dropped, error)
}

// boundOf returns how the services ask for the bound. They wait only briefly, because deliveries wait meanwhile.
func boundOf(e *Env) func(context.Context) (int64, error) {
	return func(ctx context.Context) (int64, error) {
		plane, ok := e.Plane.(Rooms)
		if !ok {
			return 0, nil
		}
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		return plane.Bound(ctx)
	}
}
