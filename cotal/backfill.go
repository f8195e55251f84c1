package cotal

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/internal/base/wake"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// backfill is a range of a channel's history that must be delivered after a join. Pages are read only as fast as the reader consumes them.
type backfill struct {
	of           *Membership
	after, until uint64
	historical   bool

	page    []ep.Stored
	configs map[string]ep.ChannelState // the state of each channel that has a message in page
}

func (r *receiver) add(b *backfill) {
	if b.after < b.until {
		r.mu.Lock()
		r.backfills = append(r.backfills, b)
		r.mu.Unlock()
		wake.Up(r.wake)
	}
}

// backfill advances the oldest pending backfill by one step. busy is false if no backfill is pending.
func (r *receiver) backfill(ctx context.Context) (m *Message, busy bool, err error) {
	r.mu.Lock()
	if len(r.backfills) == 0 {
		r.mu.Unlock()
		return nil, false, nil
	}
	b := r.backfills[0]
	r.backfills = slices.Delete(r.backfills, 0, 1)
	r.mu.Unlock()
	if b.of.life.Err() != nil {
		return nil, true, nil
	} else if len(b.page) == 0 {
		if err = b.read(ctx); err != nil && ctx.Err() == nil {
			return nil, true, fmt.Errorf("the history of %s is incomplete: %w", b.of.Channel, err)
		}
	} else {
		m = b.pop(r)
	}
	if len(b.page) > 0 || b.after < b.until {
		r.mu.Lock()
		r.backfills = slices.Insert(r.backfills, 0, b)
		r.mu.Unlock()
	}
	return m, true, nil
}

// read reads the next page, and the configuration of each channel in it.
func (b *backfill) read(ctx context.Context) error {
	c, q := b.of.conn, ep.Query{Of: ep.OfChannel, Name: b.of.Channel, After: b.after}
	if b.historical && !b.of.isPattern() {
		q.Since = horizon(*b.of.state)
	}
	page, err := c.readMessages(ctx, q)
	items := slices.DeleteFunc(page.Items, func(item ep.Stored) bool { return item.Seq > b.until })
	b.configs = map[string]ep.ChannelState{}
	for i := 0; i < len(items) && err == nil && b.historical && b.of.isPattern(); i++ {
		origin, _ := wire.ParseSubject(items[i].Subject)
		if _, known := b.configs[origin.Channel]; !known && ep.CheckChannel(origin.Channel) == nil {
			bounded, cancel := rail.Bounded(ctx)
			b.configs[origin.Channel], err = c.channelState(bounded, origin.Channel)
			cancel()
		}
	}
	if err != nil {
		return err
	} else if b.page, b.after = items, page.Next; page.Next == 0 {
		b.after = b.until
	}
	return nil
}

// pop returns the next message, or nil if that message must be skipped.
func (b *backfill) pop(r *receiver) *Message {
	item := b.page[0]
	b.page = b.page[1:]
	if b.historical && b.of.isPattern() { // each matching channel has its own replay window, and only the sender's timestamp is available here
		m, err := r.conn.open(item)
		if err == nil && (!b.configs[m.Channel].Replay || m.TS < float64(horizon(b.configs[m.Channel]))) {
			return nil
		}
	}
	m := r.admit(durableItem{Stored: item})
	if m != nil {
		m.Historical = b.historical
	}
	return m
}

// horizon is the start of the replay window in epoch milliseconds, or 0.
func horizon(state ep.ChannelState) int64 {
	window := state.ReplayWindow
	if window == "" {
		return 0
	}
	n, err := strconv.ParseUint(window[:len(window)-1], 10, 32)
	if err != nil { // the window is longer than any history
		return 0
	}
	unit := map[byte]time.Duration{'s': time.Second, 'm': time.Minute, 'h': time.Hour, 'd': 24 * time.Hour}[window[len(window)-1]]
	return max(time.Now().UnixMilli()-int64(n)*unit.Milliseconds(), 0)
}
