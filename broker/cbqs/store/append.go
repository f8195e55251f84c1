package store

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

const (
	maxRunBytes     = 64 << 10 // size limit of a run; small, because a search reads whole runs
	maxBatchBytes   = 8 << 20
	maxPendingBytes = 32 << 20
	pendingOverhead = 128 // memory counted for each pending record, beyond its payload
)

// pending is a record that waits for its batch.
type pending struct {
	lane    uint64
	payload []byte
	done    func(uint64, error)
}

// Append adds a record to the next batch (§10) without blocking. Sequences are assigned in call order. done is called once, when the record
// and its receipt are durable, and must not block. An error means that the record was not stored, unless the store has ended; then the
// outcome is unknown.
func (l *Log) Append(lane uint64, payload []byte, done func(sequence uint64, err error)) {
	err := l.store.stalled()
	if err == nil {
		err = l.enqueue(pending{lane, payload, done})
	}
	if err != nil {
		done(0, err)
	}
}

func (l *Log) enqueue(p pending) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.pendingBytes >= maxPendingBytes {
		return cbqs.Errorf(cbqs.RateLimited, "too many records wait for their commit")
	}
	l.pending, l.pendingBytes = append(l.pending, p), l.pendingBytes+len(p.payload)+pendingOverhead
	l.store.counts.waiting.Add(1)
	if !l.batching {
		l.batching = true
		l.store.work(l.commitAll)
	}
	return nil
}

// commitAll writes batches until no record is pending. A batch is whatever arrived while the last one was written. No record waits for
// others, since the window of §10 is only a maximum.
func (l *Log) commitAll() {
	for {
		l.mu.Lock()
		if len(l.pending) == 0 {
			l.pending, l.batching = nil, false
			l.mu.Unlock()
			return
		}
		l.mu.Unlock()
		l.commitBatch()
	}
}

func (l *Log) commitBatch() {
	var err error
	if l.torn {
		err = l.closeTornBatch(l.store.life)
		l.torn = err != nil
	}
	limit := l.config.Snapshot().Params.CommitBatchMaxRecords
	l.mu.Lock()
	batch, at := l.pending[:min(uint64(len(l.pending)), limit)], l.tail.next()
	l.mu.Unlock()
	at.atMS = max(at.atMS, l.nowMS())
	runs := runsOf(batch, at)
	batch = batch[:runs[len(runs)-1].end()-at.Sequence]

	messages := make([]message, len(runs))
	for i, r := range runs {
		body := r.encode(lengthOf(r.payloads))
		for _, payload := range r.payloads {
			body = appendItem(body, payload)
		}
		messages[i] = message{subject: l.prefix + "l." + strconv.FormatUint(r.lane, 10), body: body}
	}
	if err == nil {
		err = l.commit(runs, messages)
	}

	l.mu.Lock()
	l.pending = l.pending[len(batch):]
	for _, p := range batch {
		l.pendingBytes -= len(p.payload) + pendingOverhead
	}
	l.mu.Unlock()
	l.store.counts.waiting.Add(-int64(len(batch)))
	for i, p := range batch {
		if err != nil {
			p.done(0, err)
		} else {
			p.done(at.Sequence+uint64(i), nil)
		}
	}
	clear(batch)
}

// runsOf assigns sequences to as many records as fit one commit, and groups them into runs.
func runsOf(records []pending, at mark) (runs []run) {
	var inRun, inBatch int
	for _, p := range records {
		if runs == nil || p.lane != runs[len(runs)-1].lane || inRun+len(p.payload) > maxRunBytes {
			if len(runs) == maxCommitMessages-1 || inBatch >= maxBatchBytes {
				break
			}
			runs, inRun = append(runs, run{mark: at, lane: p.lane}), 0
		}
		r := &runs[len(runs)-1]
		r.payloads, at = append(r.payloads, p.payload), at.past(p.payload)
		inRun, inBatch = inRun+4+len(p.payload), inBatch+len(p.payload)
	}
	return runs
}

// commit stores the messages of runs together with their receipt. messages is empty if the runs are already stored.
func (l *Log) commit(runs []run, messages []message) error {
	tail, err := l.sign(runs)
	if err != nil {
		return err
	}
	receipt := message{subject: l.receiptSubject(tail.receipt.ID()), body: tail.encode()}
	first, err := l.store.submit(&write{messages: append(messages, receipt), records: len(messages) > 0})
	if err != nil {
		return err
	}
	for i := range messages {
		runs[i].Stored = first + uint64(i)
	}
	tail.Stored = first + uint64(len(messages))
	l.store.counts.records.Add(int64(tail.Sequence - runs[0].Sequence))
	l.store.counts.receipts.Add(1)

	l.mu.Lock()
	defer l.mu.Unlock()
	if l.floor.Sequence == runs[0].Sequence {
		l.floor = runs[0].mark
	}
	l.tail = tail
	l.remember(runs)
	l.grown.Send()
	return nil
}

// sign signs the next checkpoint. It reads l.tail without the lock, because only the committing goroutine changes l.tail.
func (l *Log) sign(runs []run) (checkpoint, error) {
	snapshot, at := l.config.Snapshot(), runs[0].mark
	var digests []cbqs.ID
	for _, r := range runs {
		for _, payload := range r.payloads {
			digests = append(digests, cbqs.RecordDigest(cbqs.RecordHeader{StreamID: l.config.Stream, LaneID: r.lane}, payload))
			at = at.past(payload)
		}
	}
	at.offset += receiptBytes
	receipt := &cbqs.Receipt{ChainInstanceID: snapshot.ChainInstanceID, StreamID: l.config.Stream, Provider: snapshot.Stream.Provider,
		FirstSequence: runs[0].Sequence, LastSequence: at.Sequence - 1, RecordsDigest: cbqs.RecordsDigest(digests),
		PreviousCheckpoint: cbqs.Genesis(snapshot.ChainInstanceID, l.config.Stream), CommittedAtMS: at.atMS, SnapshotHeight: snapshot.Height}
	if previous := l.tail.receipt; previous != nil {
		// After a restart, the snapshot may be older than the last receipt. Reuse that receipt's height, unless the signing key changed in
		// between.
		if previous.SnapshotHeight > snapshot.Height && previous.Verify(&snapshot.Provider) != cbqs.Valid {
			return checkpoint{}, fmt.Errorf("the chain is at height %d, but the last receipt is at height %d", snapshot.Height, previous.SnapshotHeight)
		}
		receipt.PreviousCheckpoint, receipt.SnapshotHeight = previous.ID(), max(snapshot.Height, previous.SnapshotHeight)
	}
	public, _ := snapshot.Provider.KeyAt(receipt.SnapshotHeight)
	i := slices.IndexFunc(l.config.Keys, func(k ed25519.PrivateKey) bool { return cbqs.KeyOf(k) == public })
	if i < 0 {
		return checkpoint{}, errors.New("none of the provider's keys is the one that the chain names")
	}
	receipt.Sign(l.config.Keys[i])
	return checkpoint{at, l.tail.Stored, receipt}, nil
}
