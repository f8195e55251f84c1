package rail

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	mathrand "math/rand/v2"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Backoff is the pause after the given attempt, counted from 0: base 250 ms, factor 2, cap 15 s, full jitter (§13.8).
func Backoff(attempt int) time.Duration {
	return mathrand.N(min(250*time.Millisecond<<min(attempt, 6), 15*time.Second))
}

// repeat retries a call until it gets a final answer or the deadline is near. The id stays the same, but that alone does not make a retry
// safe (§13.7).
func (c *Caller) repeat(ctx context.Context, call Call) (Answer, error) {
	ctx, cancel := Bounded(ctx)
	defer cancel()
	deadline, _ := ctx.Deadline()
	call.Repeat, call.ID = false, cmp.Or(call.ID, rand.Text())
	for attempt, ran := 0, false; ; attempt++ {
		answer, err := c.Call(ctx, call)
		failure, failed := errors.AsType[*ep.Error](err)
		if !failed {
			return answer, err
		}
		if ran = ran || failure.Outcome != ep.NotExecuted; ran && failure.Outcome == ep.NotExecuted {
			failure.Outcome = ep.Unknown // an earlier attempt may have run
		}
		pause := Backoff(attempt)
		passing := failure.Code == ep.Unavailable || failure.Code == ep.ResourceExhausted
		if !passing || ran && !call.Read || time.Until(deadline) <= pause || c.Conn.IsClosed() {
			return answer, err
		}
		if retry.Sleep(ctx, pause) != nil {
			return answer, err
		}
	}
}
