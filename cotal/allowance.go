package cotal

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// The broker cannot refuse one sender's messages, and a space drops what goes far beyond a share. So a connection asks the services before it
// sends, for twice as many messages each time.
const (
	allowanceLife = time.Minute
	mostWanted    = 64
	smallMessage  = 1 << 10 // an allowance is for messages of at least this size

	askTime      = time.Second     // without an answer it sends anyway, because messages do not need the services
	unaskedLife  = 5 * time.Second // and asks again after this time
	refusalTime  = 2 * time.Second // how long it waits for readers to make room
	refusalPause = 100 * time.Millisecond

	// After a quiet second, so many small posts need no allowance.
	freePosts, freePostBytes = 16, 256 << 10
)

// allowances has what a connection may still send: by subject, and one for all posts.
type allowances struct {
	mu     sync.Mutex
	all    map[string]*allowance
	swept  time.Time
	paused time.Time // when the services last asked for a pause
}

type allowance struct {
	turn   chan struct{} // a lock for the fields below
	looked time.Time     // guarded by the lock of allowances

	messages, wanted int
	bytes            int64
	expires, used    time.Time

	refusal string // the last answer, if it was one
	refused time.Time
}

const allPosts = "posts"

func (s *allowances) of(key string) *allowance {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all == nil {
		s.all = map[string]*allowance{}
	}
	if time.Since(s.swept) > allowanceLife {
		s.swept = time.Now()
		maps.DeleteFunc(s.all, func(_ string, a *allowance) bool { return time.Since(a.looked) > allowanceLife })
	}
	if s.all[key] == nil {
		s.all[key] = &allowance{turn: make(chan struct{}, 1)}
	}
	s.all[key].looked = time.Now()
	return s.all[key]
}

// awaitAllowance returns once the principal may send one message. key is its subject, or allPosts.
func (c *Conn) awaitAllowance(ctx context.Context, key, subject string, size int) error {
	if ctx.Err() != nil { // the sender reports that
		return nil
	}
	a := c.allowances.of(key)
	select {
	case a.turn <- struct{}{}:
		defer func() { <-a.turn }()
	case <-ctx.Done():
		return c.brokerError(ctx.Err(), ep.NotExecuted)
	}
	if key == allPosts && time.Since(a.used) > time.Second {
		a.set(freePosts, freePostBytes, allowanceLife)
		a.wanted = freePosts
	}
	if a.messages <= 0 || a.bytes < int64(size) || time.Now().After(a.expires) {
		if err := c.renewAllowance(ctx, a, subject, int64(max(size, smallMessage))); err != nil {
			return err
		}
	}
	a.messages--
	a.bytes -= int64(size)
	a.used = time.Now()
	return nil
}

func (a *allowance) set(messages int, bytes int64, life time.Duration) {
	a.messages, a.bytes, a.expires = messages, bytes, time.Now().Add(life)
}

func (c *Conn) renewAllowance(ctx context.Context, a *allowance, subject string, size int64) error {
	a.wanted = max(min(2*a.wanted, mostWanted, int(freePostBytes/size)), 1)
	for began := time.Now(); ; {
		want := ep.Want{Subject: subject, Messages: a.wanted, Bytes: size}
		allowed, answered := c.askAllowance(ctx, want)
		if !answered {
			allowed, answered = c.askPlaneForRoom(ctx, want)
		}
		pause := min(time.Duration(allowed.PauseMs)*time.Millisecond, 2*patienceOf(ctx))
		if answered {
			a.refusal, a.refused = allowed.Refusal, time.Now()
		}
		switch {
		case !answered && a.refusal != "" && time.Since(a.refused) < allowanceLife:
			return declined(ep.ResourceExhausted, "%s", a.refusal)
		case !answered:
			a.set(mostWanted, max(size, freePostBytes), unaskedLife)
			return nil
		case allowed.Messages > 0:
			if pause > 0 && c.pause(ctx, pause) != nil {
				return c.brokerError(ctx.Err(), ep.NotExecuted)
			}
			a.set(allowed.Messages, int64(allowed.Messages)*size, allowanceLife)
			return nil
		case time.Since(began) > refusalTime || patienceOf(ctx) < 2*refusalPause || retry.Sleep(ctx, max(pause, refusalPause)) != nil:
			return declined(ep.ResourceExhausted, "%s", allowed.Refusal)
		}
	}
}

// Slowed sets a function that is called when the space begins to slow this sender, so that others get their turn. It is called again only
// after a minute without a pause.
func Slowed(tell func()) Option {
	return func(o *options) error {
		o.slowed = tell
		return nil
	}
}

func (c *Conn) pause(ctx context.Context, length time.Duration) error {
	c.allowances.mu.Lock()
	begins := time.Since(c.allowances.paused) > allowanceLife
	c.allowances.paused = time.Now()
	c.allowances.mu.Unlock()
	if begins && c.slowed != nil {
		c.slowed()
	}
	return retry.Sleep(ctx, length)
}

// patienceOf returns how long a question may take, so that most of the time is left for the message. ctx has a deadline.
func patienceOf(ctx context.Context) time.Duration {
	deadline, _ := ctx.Deadline()
	return min(askTime, time.Until(deadline)/3)
}

func (c *Conn) askAllowance(ctx context.Context, want ep.Want) (allowed ep.Allowance, answered bool) {
	ctx, cancel := context.WithTimeout(ctx, patienceOf(ctx))
	defer cancel()
	name, _ := ep.Marshal(want) // cannot fail: a validated subject and numbers
	seq, err := c.readOne(ctx, ep.OfAllowance, string(name), &allowed)
	return allowed, err == nil && seq != 0
}

// askPlaneForRoom is for a direct message or a task while the services are down. The plane would drop what is beyond a share.
func (c *Conn) askPlaneForRoom(ctx context.Context, want ep.Want) (allowed ep.Allowance, answered bool) {
	if subject, err := wire.ParseSubject(want.Subject); err != nil || subject.Kind == wire.KindChat {
		return allowed, false
	}
	ctx, cancel := context.WithTimeout(ctx, patienceOf(ctx))
	defer cancel()
	err := c.root().askPlane(ctx, "/v1/room/allowance", want, &allowed)
	return allowed, err == nil
}

// DroppedPosts lists the posts that the space has dropped from a channel or a pattern, because their
// senders had more than their shares. It does not count those beyond the newest 1,000 of a sender in a channel (§8).
func (c *Conn) DroppedPosts(ctx context.Context, channel string) (all []ep.Dropped, err error) {
	if err := ep.CheckChannel(channel); err != nil {
		return nil, err
	}
	_, err = c.readOne(ctx, ep.OfDropped, channel, &all)
	if ep.CodeOf(err) == ep.BadRequest { // the services are of a release that drops nothing
		return nil, nil
	}
	return all, err
}
