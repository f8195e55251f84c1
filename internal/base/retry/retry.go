// Package retry provides a sleep that a context can cancel, an exponential backoff, and a retry loop with a timeout.
package retry

import (
	"context"
	"math/rand/v2"
	"time"
)

// Sleep waits for d. It returns the error of a context that has ended.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err()
}

// Aligned shortens a pause of two seconds or more, so that it ends on a whole second. The periodic jobs of many spaces then wake their
// process and the server together, and waking costs more than most of those jobs.
func Aligned(d time.Duration) time.Duration {
	if d < 2*time.Second {
		return d
	}
	return time.Until(time.Now().Add(d).Truncate(time.Second))
}

// Backoff is a pause that doubles each time it is taken.
type Backoff struct{ first, last, next time.Duration }

// NewBackoff returns a pause that grows from first to last.
func NewBackoff(first, last time.Duration) *Backoff { return &Backoff{first, last, first} }

// Next returns the pause to take now.
func (b *Backoff) Next() time.Duration {
	pause := b.next
	b.next = min(2*pause, b.last)
	return pause
}

// Sleep takes the next pause.
func (b *Backoff) Sleep(ctx context.Context) error { return Sleep(ctx, b.Next()) }

// Reset sets the pause back to its initial length.
func (b *Backoff) Reset() { b.next = b.first }

// For calls try until it succeeds or returns again == false. After the timeout it returns the last error. The pause between calls
// doubles from 10 ms up to maxPause.
func For(ctx context.Context, timeout, maxPause time.Duration, try func() (again bool, err error)) error {
	deadline := time.Now().Add(timeout)
	repeated := false
	for pause := NewBackoff(10*time.Millisecond, maxPause); ; {
		again, err := try()
		if err == nil || !again || !time.Now().Before(deadline) {
			return err
		}
		if !repeated {
			repeated = true
			defer Mention(ctx, "the servers to catch up")()
		}
		if err := pause.Sleep(ctx); err != nil {
			return err
		}
	}
}

// Reconnect returns the pause of a client before its next round over the servers. failures counts the rounds in which it has reached a server
// and has not got in.
func Reconnect(failures int) time.Duration {
	switch failures {
	case 0: // a server that is down costs nothing to ask
		return 250*time.Millisecond + rand.N(500*time.Millisecond)
	case 1: // the client may only have been back before the callout
		return rand.N(300 * time.Millisecond)
	}
	return rand.N(2 * time.Second << min(failures, 4)) // a herd gets in only if it spreads out
}
