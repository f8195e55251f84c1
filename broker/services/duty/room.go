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

// Shares is how the services of one copy charge their work to its senders.
type Shares interface {
	// Bound is the last answer of [Rooms.Bound].
	Bound(ctx context.Context) int64
	// Charge adds to the time that a sender has cost, and Pace returns how long it must wait for that.
	Charge(sender string, cost time.Duration, now time.Time)
	Pace(sender string, now time.Time) time.Duration
	// SetGate registers the function that says how much a service has room for, and Pass calls it.
	SetGate(name string, gate func(context.Context, ep.Caller, ep.Want) (ep.Allowance, error))
	Pass(ctx context.Context, name string, who ep.Caller, want ep.Want) (ep.Allowance, error)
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
