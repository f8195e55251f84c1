package socket

import (
	"time"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// retryWait caps the wait before retrying a held frame, since the stream's rate may be raised meanwhile.
const retryWait = 100 * time.Millisecond

// budget holds a connection's answers that exceed the delivered rate (§13). They are delayed, never dropped, because their requests may
// have taken effect.
type budget struct {
	held  map[*session][]item // oldest first
	retry time.Time
	until time.Time // no new RateLimited is sent before this time, by Config.Now
}

func (c *conn) writeOrHold(it item) error {
	written, err := c.writeItem(it)
	if !written {
		c.budget.held[it.payer] = []item{it}
	}
	return err
}

// writeHeld sends the held frames that the rate now allows.
func (c *conn) writeHeld() error {
	if len(c.budget.held) == 0 || time.Now().Before(c.budget.retry) {
		return nil
	}
	for s, held := range c.budget.held {
		for len(held) > 0 {
			written, err := c.writeItem(held[0])
			if err != nil {
				return err
			}
			if !written {
				break
			}
			held[0], held = item{}, held[1:]
		}
		if c.budget.held[s] = held; len(held) == 0 {
			delete(c.budget.held, s)
		}
	}
	return nil
}

// exhausted tells the client that the delivered rate is used up. The RateLimited frame has no request id, because it refuses no request. It
// is not repeated until the budget has had a second to refill, so a stream that stays at its limit gets one frame.
func (c *conn) exhausted(wait time.Duration) error {
	b, now := &c.budget, c.config.Now()
	wait = min(wait, retryWait)
	reported := now.Before(b.until)
	b.retry, b.until = time.Now().Add(wait), now.Add(wait+time.Second)
	if reported {
		return nil
	}
	_, err := c.writeFrame(cbqs.Refuse(nil, cbqs.Errorf(cbqs.RateLimited, "the stream's delivered rate is exhausted")), nil)
	return err
}
