package eventlog

import (
	"context"
	"errors"
	"time"
)

// ErrEvicted ends a cursor that is so far behind that the stream has dropped its next events.
var ErrEvicted = errors.New("the stream no longer has the next events")

// Cursor reads all events in stored order: the newest from memory, older ones from the stream. One goroutine uses it.
type Cursor struct {
	log    *Log
	after  uint64
	behind *pull // nil while it reads from memory
}

// Follow returns a cursor for the events stored after a sequence.
func (l *Log) Follow(after uint64) *Cursor { return &Cursor{log: l, after: after} }

// FollowNew returns a cursor for the events that this instance has not read yet. It does not ask the broker.
func (l *Log) FollowNew() *Cursor { return l.Follow(l.recent.position()) }

// Position is the sequence up to which Next has returned every event.
func (c *Cursor) Position() uint64 { return c.after }

// Close releases the cursor.
func (c *Cursor) Close() {
	if c.behind != nil {
		c.behind.close()
		c.behind = nil
	}
}

// Next waits for the next events, even while the broker is unreachable.
func (c *Cursor) Next(ctx context.Context) (batch []*Entry, err error) {
	for len(batch) == 0 && err == nil {
		batch, err = c.step(ctx)
	}
	return batch, err
}

// Each passes every batch to handle until ctx ends or the log closes, and then closes the cursor.
// If the cursor falls so far behind that events are evicted, Each calls lost and skips to the newest events.
func (c *Cursor) Each(ctx context.Context, handle func([]*Entry), lost func()) {
	defer c.Close()
	for {
		switch batch, err := c.Next(ctx); {
		case errors.Is(err, ErrEvicted):
			lost()
			c.after = c.log.recent.position()
		case err != nil:
			return
		default:
			handle(batch)
		}
	}
}

// NextUpTo is like Next, but once the cursor has reached the sequence head it returns no events and does not wait.
func (c *Cursor) NextUpTo(ctx context.Context, head uint64) (batch []*Entry, err error) {
	for len(batch) == 0 && err == nil && c.after < head {
		batch, err = c.step(ctx)
	}
	return batch, err
}

func (c *Cursor) step(ctx context.Context) ([]*Entry, error) {
	if err := c.log.await(ctx, c.after+1, true); err != nil {
		return nil, err
	}
	batch, upTo, inMemory := c.log.recent.after(c.after)
	if inMemory {
		c.Close()
		c.after = upTo
		return batch, nil
	}
	batch, err := c.readStream(ctx, upTo)
	if err == nil {
		return batch, nil
	}
	c.Close()
	switch {
	case len(batch) > 0:
		return batch, nil
	case errors.Is(err, ErrEvicted):
		return nil, err
	}
	return nil, c.log.pause(ctx)
}

// readStream reads from JetStream the events that are no longer cached. It may return both events and an error.
func (c *Cursor) readStream(ctx context.Context, upTo uint64) (batch []*Entry, err error) {
	select {
	case c.log.behind <- struct{}{}:
		defer func() { <-c.log.behind }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if c.behind == nil {
		info, err := c.log.info(ctx)
		if err != nil {
			return nil, err
		}
		if info.State.FirstSeq > c.after+1 {
			return nil, ErrEvicted
		}
		if c.behind, err = c.log.ownPull(ctx, c.log.space.Events(), c.after, time.Time{}); err != nil {
			return nil, err
		}
	}
	for bytes := 0; bytes < batchBytes && c.after < upTo; {
		m, ok, err := c.behind.next(ctx)
		switch {
		case err != nil:
			return batch, err
		case !ok:
			continue
		case m.stored != c.after+1:
			return batch, ErrEvicted
		}
		e, err := c.log.entry(ctx, m)
		if err != nil {
			return batch, err
		}
		if c.after = m.stored; e != nil {
			batch, bytes = append(batch, e), bytes+size(e)
		}
	}
	return batch, nil
}
