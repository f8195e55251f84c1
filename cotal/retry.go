package cotal

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// transient reports whether an error is transient.
func transient(err error) bool {
	code := ep.CodeOf(err)
	return code == ep.Unavailable || code == ep.DeadlineExceeded || code == ep.ResourceExhausted
}

// retry retries an idempotent request until it is answered, or ctx or the connection ends. A dying service may never answer, so each
// attempt has its own timeout: wait plus a margin that doubles after each timeout.
func (c *Conn) retry(ctx context.Context, wait time.Duration, attempt func(context.Context) error) error {
	const firstMargin, lastMargin = time.Second, 16 * time.Second
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.life, cancel)()
	margin, doubt := firstMargin, false
	for failures := 0; ; failures++ {
		bounded, done := context.WithTimeout(ctx, wait+margin)
		err := attempt(bounded)
		done()
		failure, ok := errors.AsType[*Error](err)
		if !ok || !transient(err) {
			return err
		} else if failure.Code == ep.DeadlineExceeded {
			margin = min(2*margin, lastMargin)
		}
		doubt = doubt || failure.Outcome != ep.NotExecuted
		if retry.Sleep(ctx, rail.Backoff(failures)) != nil {
			if doubt && failure.Outcome == ep.NotExecuted {
				failure.Outcome = ep.Unknown
			}
			return failure
		}
	}
}

// awaitPage reads until the page has an item, or ctx ends.
func (c *Conn) awaitPage(ctx context.Context, q ep.Query) (page ep.Page, err error) {
	const first, last = time.Second, 10 * time.Second
	for wait := first; err == nil && len(page.Items) == 0; wait = min(2*wait, last) {
		q.After, q.WaitMs = max(q.After, page.Next), uint64(wait.Milliseconds())
		err = c.retry(ctx, wait, func(ctx context.Context) (err error) { page, err = c.Read(ctx, q); return err })
	}
	return page, err
}

// retryable reports whether the same request can succeed later.
func retryable(err error) bool {
	return slices.Contains([]ep.Code{ep.Unavailable, ep.DeadlineExceeded, ep.Cancelled, ep.ResourceExhausted, ep.Conflict}, ep.CodeOf(err))
}

// backoff is the pause before the nth attempt, from 0.
func backoff(n int) time.Duration { return 125 * time.Millisecond << min(n, 4) }
