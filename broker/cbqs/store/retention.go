package store

import (
	"context"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// Floor returns the first retained sequence. If nothing is retained, it returns the sequence of the next record.
func (l *Log) Floor() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.floor.Sequence
}

// Trim moves the floor past the records that exceed the age or size limit (§12), and returns it. It reads the store only if the floor
// moves. It deletes nothing: make the floor durable, then call Purge.
func (l *Log) Trim(ctx context.Context, settings cbqs.StreamSettings) (uint64, error) {
	if floor, _, keeps := l.retention(settings); keeps(floor) {
		return floor.Sequence, nil
	}
	l.trimming.Lock()
	defer l.trimming.Unlock()
	floor, tail, keeps := l.retention(settings)
	if keeps(floor) {
		return floor.Sequence, nil
	}
	found, err := l.search(ctx, floor.Stored, tail, 1, keeps)
	if err != nil {
		return floor.Sequence, err
	}
	for {
		l.mu.Lock()
		now := l.tail
		if found.Sequence < tail.Sequence || now.Sequence == tail.Sequence {
			defer l.mu.Unlock()
			l.floor = found
			return found.Sequence, nil
		}
		l.mu.Unlock()
		// All records had expired, but a new batch has arrived. Find its first record, because the floor needs that record's time.
		if found, err = l.search(ctx, found.Stored, now, 1, func(mark) bool { return true }); err != nil {
			return floor.Sequence, err
		}
		tail = now
	}
}

// retention returns the floor, the tail, and a function that reports whether a record is still retained.
func (l *Log) retention(settings cbqs.StreamSettings) (floor mark, tail checkpoint, keeps func(mark) bool) {
	now := l.nowMS()
	l.mu.Lock()
	defer l.mu.Unlock()
	floor, tail = l.floor, l.tail
	return floor, tail, func(m mark) bool {
		young := now < m.atMS || now-m.atMS < settings.RetentionMS
		return m.Sequence >= tail.Sequence ||
			m.Sequence >= floor.Sequence && young && tail.offset-m.offset <= settings.RetainedBytesLimit
	}
}

// Purge removes the records below a floor that Trim has returned, and the receipts whose records are all gone.
// The last receipt stays, because the next one names it.
func (l *Log) Purge(ctx context.Context, floor uint64) error {
	l.trimming.Lock()
	defer l.trimming.Unlock()
	l.mu.Lock()
	at, tail := l.floor, l.tail
	l.mu.Unlock()
	if floor < at.Sequence {
		var err error
		if at, err = l.seek(ctx, max(l.purged, 1), tail, floor); err != nil {
			return err
		}
	}
	before := min(at.Stored, tail.Stored)
	if floor <= 1 || before <= l.purged {
		return nil
	}
	if err := l.store.checkClaim(ctx); err != nil { // on a full store, the write of the floor may have failed without detecting a takeover
		return err
	}
	if err := l.store.purge(ctx, l.prefix+">", before); err != nil {
		return err
	}
	l.purged = before
	return nil
}
