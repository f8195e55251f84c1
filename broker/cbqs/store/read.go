package store

import (
	"context"
	"math"
	"sort"
	"strconv"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

const maxHints = 256

// Read returns about maxBytes of committed records in the given lanes, starting at from, and the place to continue. It does not wait for
// new records, and may return none before it reaches the head. It fails with CursorTooOld if from is below the floor.
func (l *Log) Read(ctx context.Context, lanes cbqs.Scope, from Place, maxBytes int) ([]Record, Place, error) {
	l.mu.Lock()
	floor, tail, runs := l.floor, l.tail, l.recent.runs
	l.mu.Unlock()
	head := tail.next().Place
	switch {
	case from.Sequence < floor.Sequence:
		return nil, from, cbqs.TooOld(floor.Sequence)
	case from.Sequence >= head.Sequence:
		return nil, Place{from.Sequence, head.Stored}, nil
	}
	next := head
	if len(runs) > 0 && runs[0].Sequence <= from.Sequence {
		runs = runs[sort.Search(len(runs), func(i int) bool { return runs[i].end() > from.Sequence }):]
	} else {
		var err error
		if runs, next, err = l.readStored(ctx, lanes, from, floor, tail, maxBytes); err != nil {
			return nil, from, err
		}
	}
	var records []Record
	for _, r := range runs {
		if !lanes.Has(r.lane) {
			continue
		}
		for place := (Place{max(r.Sequence, from.Sequence), r.Stored}); place.Sequence < r.end(); place.Sequence++ {
			if maxBytes <= 0 && records != nil {
				return records, place, nil
			}
			payload := r.payloads[place.Sequence-r.Sequence]
			records, maxBytes = append(records, Record{place, r.lane, r.atMS, payload}), maxBytes-headerBytes-len(payload)
		}
	}
	return records, next, nil
}

// readStored reads runs from JetStream, starting at from, and returns the place to continue. For a scope of one lane it reads only that
// lane.
func (l *Log) readStored(ctx context.Context, lanes cbqs.Scope, from Place, floor mark, tail checkpoint, maxBytes int) (
	runs []run, next Place, err error) {
	if from.Stored == 0 && from.Sequence > floor.Sequence {
		if floor, err = l.seek(ctx, floor.Stored, tail, from.Sequence); err != nil {
			return nil, from, err
		}
	}
	lane := "*"
	if lanes.Kind == cbqs.Exact {
		lane = strconv.FormatUint(lanes.IDs[0], 10)
	}
	if runs, err = l.scanRuns(ctx, lane, max(from.Stored, floor.Stored), max(maxBytes, 1)); err != nil {
		return nil, from, err
	}
	if floor := l.Floor(); from.Sequence < floor { // a purge may have overtaken the scan
		return nil, from, cbqs.TooOld(floor)
	}
	if n := sort.Search(len(runs), func(i int) bool { return runs[i].Stored > tail.Stored }); n == 0 || n < len(runs) {
		runs, next = runs[:n], tail.next().Place
	} else {
		next = Place{max(runs[n-1].end(), from.Sequence), runs[n-1].Stored + 1}
	}
	if lane == "*" && !covers(runs, from.Sequence, next.Sequence) {
		return nil, from, damaged(message{subject: l.prefix + "l.*", stored: from.Stored})
	}
	return runs, next, nil
}

// CountBelow counts the records of a lane from a place up to a floor, as far as they are not purged yet. It reads about maxBytes, and returns
// a place before which the lane has no further record.
func (l *Log) CountBelow(ctx context.Context, lane uint64, from Place, floor uint64, maxBytes int) (count uint64, next Place, err error) {
	l.mu.Lock()
	tail := l.tail
	l.mu.Unlock()
	runs, err := l.scanRuns(ctx, strconv.FormatUint(lane, 10), max(from.Stored, 1), maxBytes)
	if err != nil || len(runs) == 0 {
		return 0, tail.next().Place, err
	}
	for _, r := range runs {
		if r.Stored > tail.Stored {
			return count, tail.next().Place, nil
		}
		first := max(r.Sequence, from.Sequence)
		count += max(min(r.end(), floor), first) - first
		if r.end() > floor {
			return count, Place{max(first, floor), r.Stored}, nil
		}
		next = Place{max(r.end(), first), r.Stored + 1}
	}
	return count, next, nil
}

// covers reports whether runs contain every record between the sequences from and upTo.
func covers(runs []run, from, upTo uint64) bool {
	for _, r := range runs {
		if r.Sequence <= from {
			from = max(from, r.end())
		}
	}
	return from >= upTo
}

func (l *Log) scanRuns(ctx context.Context, lane string, from uint64, maxBytes int) ([]run, error) {
	messages, err := l.store.scan(ctx, l.prefix+"l."+lane, from, maxBytes)
	runs := make([]run, len(messages))
	for i := 0; i < len(runs) && err == nil; i++ {
		runs[i], err = decodeRun(messages[i])
	}
	return runs, err
}

func (l *Log) seek(ctx context.Context, from uint64, tail checkpoint, sequence uint64) (mark, error) {
	return l.search(ctx, from, tail, math.MaxUint32, func(m mark) bool { return m.Sequence >= sequence })
}

// search returns the mark of the first record that satisfies passes, starting at the JetStream sequence from, or the mark after the tail.
// All later records must satisfy it too. It is a binary search whose look-ahead starts at step and doubles; pass 1 if the record is likely
// to be near.
func (l *Log) search(ctx context.Context, from uint64, tail checkpoint, step uint64, passes func(mark) bool) (mark, error) {
	found := tail.next()
	for upTo := tail.Stored; from < upTo; step = min(2*step, math.MaxUint32) {
		probe := min(from+step-1, from+(upTo-from)/2)
		runs, err := l.scanRuns(ctx, "*", probe, 0)
		if err != nil {
			return mark{}, err
		}
		if len(runs) == 0 || runs[0].Stored >= upTo {
			upTo = probe
			continue
		}
		at := runs[0].mark
		if passes(at) {
			found, upTo = at, probe
			continue
		}
		for _, payload := range runs[0].payloads[:len(runs[0].payloads)-1] {
			if at = at.past(payload); passes(at) {
				return at, nil
			}
		}
		from = at.Stored + 1
	}
	return found, nil
}

// Checkpoint returns the receipt id, or the latest if id is nil. It fails with CheckpointNotFound if retention has dropped all its records.
func (l *Log) Checkpoint(ctx context.Context, id *cbqs.ID) (*cbqs.Receipt, error) {
	l.mu.Lock()
	c := l.tail
	l.mu.Unlock()
	if id != nil && c.receipt != nil && c.receipt.ID() != *id {
		var err error
		if c, err = l.findCheckpoint(ctx, *id, c.Stored); err != nil {
			return nil, err
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if c.receipt == nil || c.receipt.LastSequence < l.floor.Sequence {
		return nil, cbqs.Errorf(cbqs.CheckpointNotFound, "the stream retains no such checkpoint")
	}
	if len(l.hints) >= maxHints {
		clear(l.hints)
	}
	l.hints[c.receipt.PreviousCheckpoint] = c.previous // a verifier asks for the previous receipt next
	return new(*c.receipt), nil
}

func (l *Log) findCheckpoint(ctx context.Context, id cbqs.ID, before uint64) (checkpoint, error) {
	l.mu.Lock()
	from, maxBytes := l.floor.Stored, maxReadBytes
	if hint, ok := l.hints[id]; ok {
		from, maxBytes = max(from, hint), 0
	}
	l.mu.Unlock()
	for {
		messages, err := l.store.scan(ctx, l.receiptSubject(id), from, maxBytes)
		if len(messages) == 0 {
			return checkpoint{}, err
		}
		for _, m := range messages {
			if m.stored >= before {
				return checkpoint{}, nil
			}
			if c, err := decodeCheckpoint(m); err != nil || c.receipt.ID() == id {
				return c, err
			}
			from = m.stored + 1
		}
	}
}
