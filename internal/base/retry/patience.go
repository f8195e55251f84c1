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
	// Mention shows a wait of a lower layer, which knows less about it than the step that calls Tell.
	Mention func(what string)
	// Yield, if set, shows a wait at once, and keeps Mention silent until done is called.
	Yield func(what string) (done func())
	Quiet time.Duration // how long a wait lasts before it is shown; 0 means a second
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

func (p Patience) quiet() time.Duration { return cmp.Or(p.Quiet, time.Second) }

// Announce tells the user what a step waits for, unless the step calls done soon.
func Announce(ctx context.Context, what string, limit time.Duration) (done func()) {
	p, _ := ctx.Value(patienceKey{}).(Patience)
	if p.Tell == nil || limit <= p.quiet() {
		return func() {}
	}
	return after(p.quiet(), func() { p.Tell(what, limit) })
}

// Mention is [Announce] for the code that waits for a peer, whatever the step. So no wait is silent because its step has not thought of it.
func Mention(ctx context.Context, what string) (done func()) {
	p, _ := ctx.Value(patienceKey{}).(Patience)
	if p.Mention == nil {
		return func() {}
	}
	const behindAnnounce = 20 * time.Millisecond
	return after(p.quiet()+behindAnnounce, func() { p.Mention(what) })
}

// Yield is [Mention] for another program that may ask on the terminal, as git does for a password. A later note would land in its prompt.
func Yield(ctx context.Context, what string) (done func()) {
	p, _ := ctx.Value(patienceKey{}).(Patience)
	if p.Yield == nil {
		return Mention(ctx, what)
	}
	return p.Yield(what)
}

// after calls tell after a delay, but never once done has returned.
func after(delay time.Duration, tell func()) (done func()) {
	told := make(chan struct{})
	timer := time.AfterFunc(delay, func() {
		defer close(told)
		tell()
	})
	return sync.OnceFunc(func() {
		if !timer.Stop() {
			<-told
		}
	})
}
