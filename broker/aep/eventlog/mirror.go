package eventlog

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/wake"
)

// mirrorRest is the pause between a mirror's batches, so that it does not wake for every event.
const mirrorRest = 25 * time.Millisecond

// Mirror maintains in-memory state that is derived from the events.
type Mirror struct {
	log   *Log
	load  func(ctx context.Context, upTo uint64) error
	apply func([]*Entry)
	hurry chan struct{}
	life  context.Context
	end   context.CancelCauseFunc
	done  sync.WaitGroup

	mu    sync.Mutex
	at    uint64
	moved chan struct{} // closed when the field at advances
}

// Mirror calls load to build the state from the events up to a sequence, and then apply with all later ones, from one goroutine.
// If it loses events, it calls load again. It does not call load for an empty stream. The caller must Close it.
func (l *Log) Mirror(load func(ctx context.Context, upTo uint64) error, apply func([]*Entry)) *Mirror {
	m := &Mirror{log: l, load: load, apply: apply, hurry: make(chan struct{}, 1), moved: make(chan struct{})}
	m.life, m.end = context.WithCancelCause(l.life)
	m.done.Go(func() {
		for {
			err := m.follow()
			if l.pause(m.life) != nil {
				return
			}
			if errors.Is(err, ErrEvicted) {
				l.log.Warn("fell behind the event stream; reading it again")
			}
		}
	})
	return m
}

// Close stops following.
func (m *Mirror) Close() {
	m.end(ErrClosed)
	m.done.Wait()
}

// CatchUp waits until the state has every event up to head, which the caller takes from Log.Head.
func (m *Mirror) CatchUp(ctx context.Context, head uint64) error {
	for {
		m.mu.Lock()
		at, moved := m.at, m.moved
		m.mu.Unlock()
		if at >= head {
			return nil
		}
		wake.Up(m.hurry)
		select {
		case <-moved:
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-m.life.Done():
			return context.Cause(m.life)
		}
	}
}

func (m *Mirror) follow() error {
	head, err := m.log.Head(m.life)
	if err == nil && head > 0 {
		err = m.load(m.life, head)
	}
	if err != nil {
		return err
	}
	m.moveTo(head)
	cursor := m.log.Follow(head)
	defer cursor.Close()
	for {
		for head = max(m.log.recent.position(), cursor.Position()+1); cursor.Position() < head; m.moveTo(cursor.Position()) {
			batch, err := cursor.NextUpTo(m.life, head)
			if err != nil {
				return err
			}
			m.apply(batch)
		}
		select {
		case <-m.hurry:
		case <-time.After(mirrorRest):
		case <-m.life.Done():
			return context.Cause(m.life)
		}
	}
}

func (m *Mirror) moveTo(stored uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	close(m.moved)
	m.at, m.moved = stored, make(chan struct{})
}
