package eventlog

import (
	"context"
	"errors"
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/wake"
)

const (
	recentBytes = 32 << 20 // size of the cache of newest events
	entryBytes  = 600      // estimated overhead per entry
	batchBytes  = 256 << 10

	// maxGathered limits how many messages of a burst are read before the cursors are woken. Each wake-up costs every subscriber a write.
	maxGathered = 256

	// While events keep coming, many waiting cursors are woken late, so that one write to each subscriber carries several batches. The delay
	// is about what their writes take. It is left out if it would be below leastDelay, and for the first event after a lull.
	delayPerCursor         = 40 * time.Microsecond
	leastDelay, worstDelay = 500 * time.Microsecond, 5 * time.Millisecond
	lull                   = 25 * time.Millisecond
)

// tail reads every new message into the cache, and recreates its consumer after each failure.
func (l *Log) tail() {
	for {
		err := l.tailOnce()
		if l.life.Err() == nil && l.ready.Swap(false) {
			l.log.Warn("lost the event stream; trying again", "error", err)
		}
		if l.pause(l.life) != nil {
			return
		}
	}
}

func (l *Log) tailOnce() error {
	info, err := l.info(l.life)
	if errors.Is(err, errRewound) { // continuing would skip the new events that reuse these sequences
		l.end(err)
	}
	if err != nil {
		return err
	}
	position := l.recent.position()
	p, err := l.ownPull(l.life, l.space.Events(), position, time.Time{})
	if err != nil {
		return err
	}
	defer p.close()
	if !l.ready.Swap(true) {
		l.log.Info("following the event stream again")
	}
	if info.State.FirstSeq > position+1 {
		l.recent.startAt(info.State.FirstSeq - 1)
	}
	defer l.recent.announce()
	for gathered := 1; ; gathered++ {
		m, more, err := p.next(l.life)
		if more {
			more, err = l.take(m)
		}
		if err != nil {
			return err
		}
		if !more && !p.waiting() || gathered == maxGathered {
			l.recent.announce()
			gathered = 0
		}
	}
}

// take adds a message to the cache. It reports whether more messages of the same published batch will follow.
func (l *Log) take(m message) (more bool, err error) {
	if own := l.pending.arrived(m); own != nil {
		l.recent.add(m.stored, l.newEntry(m, own.event, own.owner, own.by))
		return own.followed, nil
	}
	e, err := l.entry(l.life, m)
	if err == nil {
		l.recent.add(m.stored, e)
	}
	return false, err
}

// recent caches every event with a sequence after start, up to end.
type recent struct {
	mu         sync.Mutex
	start, end uint64
	entries    []*Entry
	bytes      int
	grown      wake.Broadcast // sent by announce

	offered   wake.Broadcast // wakes the cursors
	cursors   int            // how many wait for offered
	offeredAt time.Time
	delayed   bool // a timer will send offered
}

func size(e *Entry) int { return entryBytes + len(e.Bytes()) }

func (r *recent) startAt(stored uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.start, r.end, r.entries, r.bytes = stored, stored, nil, 0
}

func (r *recent) position() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.end
}

// add advances end to stored. e is nil if the message is not an event.
func (r *recent) add(stored uint64, e *Entry) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.end = stored
	if e != nil {
		r.entries, r.bytes = append(r.entries, e), r.bytes+size(e)
	}
	for r.bytes > recentBytes {
		oldest := r.entries[0]
		r.entries[0] = nil
		r.entries, r.bytes, r.start = r.entries[1:], r.bytes-size(oldest), oldest.Stored
	}
}

// announce wakes the goroutines that wait in await.
func (r *recent) announce() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.grown.Send()
	switch delay := min(time.Duration(r.cursors)*delayPerCursor, worstDelay); {
	case r.delayed:
	case delay < leastDelay || time.Since(r.offeredAt) > lull:
		r.offer()
	default:
		r.delayed = true
		time.AfterFunc(delay, func() {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.offer()
		})
	}
}

func (r *recent) offer() {
	r.offered.Send()
	r.cursors, r.offeredAt, r.delayed = 0, time.Now(), false
}

// await waits until the tail has read a sequence. A cursor may be woken a little later than a publisher.
func (l *Log) await(ctx context.Context, stored uint64, cursor bool) error {
	r := &l.recent
	for {
		r.mu.Lock()
		if r.end >= stored {
			r.mu.Unlock()
			return nil
		}
		news := &r.grown
		if cursor {
			news = &r.offered
			r.cursors++
		}
		grown := news.Next()
		r.mu.Unlock()
		select {
		case <-grown:
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-l.life.Done():
			return context.Cause(l.life)
		}
	}
}

// after returns the next batch after stored, and the last sequence that it covers. If those entries are no longer cached, it returns false
// and the start of the cache.
func (r *recent) after(stored uint64) (batch []*Entry, upTo uint64, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if stored < r.start {
		return nil, r.start, false
	}
	batch = r.entries[sort.Search(len(r.entries), func(i int) bool { return r.entries[i].Stored > stored }):]
	bytes := 0
	for i, e := range batch {
		if bytes += size(e); bytes >= batchBytes {
			return slices.Clone(batch[:i+1]), e.Stored, true
		}
	}
	return slices.Clone(batch), r.end, true
}
