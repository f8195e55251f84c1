// Package store keeps the CBQS streams of one provider in one JetStream stream: their records and signed receipts (log.go), and their other
// state (journal.go).
//
// A space has one writer (acquire.go). Every commit names the stream's expected last sequence, so the first write of another process fences
// the current writer. docs/design/cbqs.md#one-log has the layout and the reasons. Section numbers are those of CIP-39.
package store

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
	"github.com/cotalctl/cotalctl/internal/nats/lasting"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// The errors with which a store refuses a request or shuts down.
var (
	ErrFull    = errors.New("the store has no room")
	ErrFenced  = errors.New("the log does not end where this writer left it")
	ErrClosed  = errors.New("the store is closed")
	ErrFormat  = errors.New("the store lacks the marker cbqs/store-format = 2")
	ErrDamaged = errors.New("the store contains a message that is damaged or from another version")
)

const (
	stallAfter = 5 * time.Second // a commit that takes longer makes the store unready
	closeWait  = 3 * time.Second
)

// Config says where the store is.
type Config struct {
	Conn     *nats.Conn // a connection to the account "store", with the profile "plugin"
	Space    string
	Takeover time.Duration // how long a writer may be silent before a standby takes over; 3 s if 0
	Log      *slog.Logger  // may be nil
	Standby  func()        // called once, if another writer is alive; may be nil
}

// Store is the only writer of a space, until Done closes.
type Store struct {
	conn   *nats.Conn
	log    *slog.Logger
	name   string // name of the JetStream stream
	prefix string // prefix of its subjects, including the last dot

	life    context.Context
	end     context.CancelCauseFunc
	closing chan struct{}
	close   sync.Once
	busy    atomic.Int64 // number of logs and journals that have something to write

	writes  chan *write
	reads   chan struct{} // limits concurrent reads
	last    uint64        // the stream's last sequence; used only by the committing goroutine
	reserve reserve

	claiming sync.Mutex
	claim    uint64 // JetStream sequence of the last message on the subject "writer"

	committing              atomic.Pointer[time.Time]
	unwritable, unreachable atomic.Pointer[error]
	stateRefused            atomic.Pointer[error] // set while even the reserve does not help
	counts                  struct{ commits, failures, bytes, records, receipts, waiting atomic.Int64 }
}

// Stats are counts since Acquire.
type Stats struct {
	Commits  int64 // durable writes
	Failures int64 // commits that the server refused
	Bytes    int64 // total size of the commits
	Records  int64
	Receipts int64
	Waiting  int64 // records that wait for their commit now
}

// Stats returns the current counts.
func (s *Store) Stats() Stats {
	c := &s.counts
	return Stats{c.commits.Load(), c.failures.Load(), c.bytes.Load(), c.records.Load(), c.receipts.Load(), c.waiting.Load()}
}

// Done closes when the store ends. After that, anything read from the store may be out of date.
func (s *Store) Done() <-chan struct{} { return s.life.Done() }

// Err returns ErrFenced or ErrClosed after Done has closed, and nil before.
func (s *Store) Err() error { return context.Cause(s.life) }

// Ready returns nil if the store can take records, and otherwise the reason (§17).
func (s *Store) Ready() error {
	if err := s.stalled(); err != nil {
		return err
	}
	for _, err := range []*error{s.unwritable.Load(), s.unreachable.Load()} {
		if err != nil {
			return *err
		}
	}
	return nil
}

// TakesState returns nil if the store can take leases and other state, and otherwise the reason. A full store can, until its reserve is used up.
func (s *Store) TakesState() error {
	if err := s.stateRefused.Load(); err != nil {
		return *err
	}
	return s.stalled()
}

func (s *Store) stalled() error {
	if since := s.committing.Load(); since != nil && time.Since(*since) > stallAfter && s.Err() == nil {
		return cmp.Or(lasting.Silence(s.conn), errors.New("the server does not answer a commit"))
	}
	return s.Err()
}

// Close waits up to closeWait for pending writes, then stops being the writer.
func (s *Store) Close() {
	s.close.Do(func() { close(s.closing) })
	for began := time.Now(); s.busy.Load() > 0 && time.Since(began) < closeWait; {
		time.Sleep(time.Millisecond)
	}
	s.end(ErrClosed)
}

// work runs f in a goroutine that Close waits for.
func (s *Store) work(f func()) {
	s.busy.Add(1)
	go func() {
		defer s.busy.Add(-1)
		f()
	}()
}

// Streams returns the streams that have a journal, sorted.
func (s *Store) Streams(ctx context.Context) ([]cbqs.ID, error) {
	lister := jsapi.Lister{Conn: s.conn, Short: true, Info: func(ctx context.Context, body, answer any) error {
		client := jsapi.Client{Send: s.conn.RequestMsgWithContext, Wait: requestWait}
		return s.retry(ctx, func(ctx context.Context) error { return client.Call(ctx, "STREAM.INFO."+s.name, body, answer) })
	}}
	info, err := lister.Subjects(ctx, s.prefix+"state.*")
	if errors.Is(err, jsapi.ErrManySubjects) {
		info.State.Subjects, err = s.walk(ctx, s.prefix+"state.*")
	}
	if err != nil {
		return nil, err
	}
	var ids []cbqs.ID
	for _, subject := range slices.Sorted(maps.Keys(info.State.Subjects)) {
		var id cbqs.ID
		if id.UnmarshalText([]byte("0x"+lastToken(subject))) != nil {
			return nil, fmt.Errorf("%w: subject %q", ErrDamaged, subject)
		}
		ids = append(ids, id)
	}
	return ids, nil
}

func token(id cbqs.ID) string { return hex.EncodeToString(id[:]) }

func lastToken(subject string) string { return subject[strings.LastIndexByte(subject, '.')+1:] }
