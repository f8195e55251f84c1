package store

import (
	"context"
	"crypto/ed25519"
	"encoding/hex"
	"errors"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/wake"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// Place names a record.
type Place struct {
	Sequence uint64
	Stored   uint64 // a lower bound for the record's JetStream sequence; 0 if unknown, which costs a search
}

// Record is a committed record.
type Record struct {
	Place
	Lane          uint64
	CommittedAtMS uint64
	Payload       []byte // shared; do not change it
}

// LogConfig describes the log of one stream.
type LogConfig struct {
	Stream   cbqs.ID
	Floor    uint64                // the last durable floor
	Snapshot func() *cbqs.Snapshot // returns the latest snapshot, never nil
	Keys     []ed25519.PrivateKey  // the provider's keys; the snapshot selects the signing key
	Now      func() time.Time      // time.Now if nil
}

// Log holds the records and receipts of one stream. It is safe for concurrent use.
type Log struct {
	store  *Store
	config LogConfig
	prefix string

	mu           sync.Mutex
	tail         checkpoint // the last checkpoint; its receipt is nil before the first batch
	floor        mark       // mark of the first retained record, or of the tail if none is retained
	grown        wake.Broadcast
	pending      []pending
	pendingBytes int
	batching     bool
	recent       recent
	hints        map[cbqs.ID]uint64 // JetStream sequences of the predecessors of recently requested receipts

	torn bool // records without a receipt follow the tail; used only by the committing goroutine

	trimming sync.Mutex
	purged   uint64 // nothing is stored before this JetStream sequence
}

// Log opens the log of a stream. Call it only once for each stream.
func (s *Store) Log(ctx context.Context, c LogConfig) (*Log, error) {
	if c.Now == nil {
		c.Now = time.Now
	}
	l := &Log{store: s, config: c, prefix: s.prefix + "log." + token(c.Stream) + ".",
		hints: map[cbqs.ID]uint64{}}
	l.tail.Sequence = 1
	var last *message
	err := s.retry(ctx, func(ctx context.Context) (err error) {
		last, err = s.get(ctx, jsapi.Query{LastFor: l.prefix + "r.*"})
		return err
	})
	if last != nil {
		l.tail, err = decodeCheckpoint(*last)
	}
	if err == nil {
		// A full server (max_file_store) also leaves partial batches. Open the log anyway: reads and retention must work without free
		// space.
		if err = l.closeTornBatch(ctx); errors.Is(err, ErrFull) {
			l.torn, err = true, nil
		}
	}
	if err == nil {
		l.floor, err = l.search(ctx, 1, l.tail, 1, func(m mark) bool { return m.Sequence >= c.Floor })
	}
	if err != nil {
		return nil, err
	}
	return l, nil
}

// closeTornBatch signs a receipt for stored records that lack one. A power cut or a full server can leave such records; they were never
// acknowledged.
func (l *Log) closeTornBatch(ctx context.Context) error {
	var runs []run
	for next := (Place{l.tail.Sequence, l.tail.Stored + 1}); ; {
		more, err := l.scanRuns(ctx, "*", next.Stored, maxReadBytes)
		if err != nil || len(runs)+len(more) == 0 {
			return err
		}
		if len(more) == 0 {
			l.store.log.Warn("closing a batch that was stored in part", "stream", l.config.Stream, "from", l.tail.Sequence)
			return l.commit(runs, nil)
		}
		for _, r := range more {
			if r.Sequence != next.Sequence {
				return damaged(message{subject: l.prefix + "l.*", stored: r.Stored})
			}
			runs, next = append(runs, r), Place{r.end(), r.Stored + 1}
		}
	}
}

// Head returns the place of the next record, and a channel that closes when that record is committed.
func (l *Log) Head() (next Place, grown <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.tail.next().Place, l.grown.Next()
}

// next returns the mark of the record after the checkpoint.
func (c checkpoint) next() mark {
	c.Stored++
	return c.mark
}

// receiptSubject spreads receipts over 65,536 subjects. One subject per receipt would use too much of the server's memory.
func (l *Log) receiptSubject(id cbqs.ID) string { return l.prefix + "r." + hex.EncodeToString(id[:2]) }

func (l *Log) nowMS() uint64 { return uint64(max(l.config.Now().UnixMilli(), 0)) }
