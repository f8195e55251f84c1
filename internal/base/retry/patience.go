package retry

import (
	"cmp"
	"context"
	"sync"
	"time"
)

// Patience says how a command waits for something that ends by itself, such as an election or another command's lock. It travels in the
// context, because the steps that wait share nothing else.
type Patience struct {
	Least time.Duration                          // such a wait may last this long, even if the step's timeout is shorter
	Most  time.Duration                          // the timeout that the user has given, or 0
	Tell  func(what string, limit time.Duration) // shows the user a long wait; it must be safe for concurrent use
}

// Election covers an election of JetStream, which can take 20 s after a cluster's start.
const Election = 30 * time.Second

type patienceKey struct{}

// WithPatience returns a context in which [Limit] and [Announce] follow p.
func WithPatience(ctx context.Context, p Patience) context.Context {
	return context.WithValue(ctx, patienceKey{}, p)
}

// Limit returns how long a step with the given timeout may wait for something that ends by itself.
func Limit(ctx context.Context, timeout time.Duration) time.Duration {
	p, _ := ctx.Value(patienceKey{}).(Patience)
	return max(timeout, p.Least)
}

// Given returns the timeout that the user has given, or else the usual one.
func Given(ctx context.Context, usual time.Duration) time.Duration {
	p, _ := ctx.Value(patienceKey{}).(Patience)
	return cmp.Or(p.Most, usual)
}

// quiet is how long a wait lasts before the user is told.
const quiet = 3 * time.Second

// Announce tells the user what a step waits for, unless the step calls done soon.
func Announce(ctx context.Context, what string, limit time.Duration) (done func()) {
	p, _ := ctx.Value(patienceKey{}).(Patience)
	if p.Tell == nil || limit <= quiet {
		return func() {}
	}
	told := make(chan struct{})
	timer := time.AfterFunc(quiet, func() {
		defer close(told)
		p.Tell(what, limit)
	})
	return sync.OnceFunc(func() {
		if !timer.Stop() {
			<-told
		}
	})
}
