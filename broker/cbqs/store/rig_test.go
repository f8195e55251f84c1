package store

import (
	"cmp"
	"crypto/ed25519"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// rig creates the JetStream streams of a space on a real server. The tests of cbqsd cover the store with the contract's credentials.
type rig struct {
	*testing.T
	conn     *nats.Conn
	js       jetstream.JetStream
	stream   jetstream.Stream
	key      ed25519.PrivateKey
	snapshot *cbqs.Snapshot
	later    atomic.Pointer[cbqs.Snapshot] // replaces snapshot while a log runs
	clockMS  atomic.Int64
}

func newRig(t *testing.T) *rig {
	t.Parallel()
	server := natstest.Start(t)
	r := &rig{T: t, conn: server.Connect(t, server.User(t, jwt.Permissions{})), key: ed25519.NewKeyFromSeed(make([]byte, 32))}
	r.js = must.Get(natstest.JetStream(r.conn))
	r.stream = must.Get(r.js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "LOG_main", AllowAtomicPublish: true, AllowDirect: true,
		Discard: jetstream.DiscardNew, Subjects: []string{"cbqs.main.log.>", "cbqs.main.state.>", "cbqs.main.writer"}}))
	meta := must.Get(r.js.CreateKeyValue(t.Context(), jetstream.KeyValueConfig{Bucket: "meta_main"}))
	must.Get(meta.PutString(t.Context(), "cbqs/store-format", "2"))
	r.snapshot = &cbqs.Snapshot{Height: 5, Params: cbqs.DefaultParams(), Stream: cbqs.Stream{StreamID: cbqs.ID{1}},
		Provider: cbqs.Provider{SigningKey: cbqs.KeyOf(r.key)}}
	r.clockMS.Store(1_000_000)
	return r
}

func (r *rig) acquire() *Store {
	s := must.Get(Acquire(r.Context(), Config{Conn: r.conn, Space: "main", Takeover: 40 * time.Millisecond}))
	r.Cleanup(s.Close)
	return s
}

func (r *rig) log(s *Store, floor uint64) *Log {
	return must.Get(s.Log(r.Context(), LogConfig{Stream: r.snapshot.Stream.StreamID, Floor: floor, Keys: []ed25519.PrivateKey{r.key},
		Snapshot: r.current, Now: func() time.Time { return time.UnixMilli(r.clockMS.Load()) }}))
}

func (r *rig) current() *cbqs.Snapshot { return cmp.Or(r.later.Load(), r.snapshot) }

func (r *rig) state() jetstream.StreamState { return must.Get(r.stream.Info(r.Context())).State }

// fillers returns how many messages of the log are the reserve.
func (r *rig) fillers() uint64 {
	const subject = "cbqs.main.state.reserve.filler"
	return must.Get(r.stream.Info(r.Context(), jetstream.WithSubjectFilter(subject))).State.Subjects[subject]
}

func (r *rig) limit(bytes int64) {
	config := r.stream.CachedInfo().Config
	config.MaxBytes = bytes
	must.Get(r.js.UpdateStream(r.Context(), config))
}

// add appends records without waiting between them, and returns the first failure.
func add(l *Log, records ...Record) (failure error) {
	next, _ := l.Head()
	results := make(chan error, len(records))
	for i, record := range records {
		l.Append(record.Lane, record.Payload, func(sequence uint64, err error) {
			if want := next.Sequence + uint64(i); err == nil && sequence != want {
				err = fmt.Errorf("got sequence %d, want %d", sequence, want)
			}
			results <- err
		})
	}
	for range records {
		if err := <-results; failure == nil {
			failure = err
		}
	}
	return failure
}

func flush(j *Journal) error {
	done := make(chan error)
	j.After(func(err error) { done <- err })
	return <-done
}

func (r *rig) readAll(l *Log, lanes cbqs.Scope, from Place, maxBytes int) (all []Record) {
	for head, _ := l.Head(); from.Sequence < head.Sequence; {
		records, next, err := l.Read(r.Context(), lanes, from, maxBytes)
		if err != nil || next == from {
			r.Fatalf("reading from %v: next %v, %v", from, next, err)
		}
		all, from = append(all, records...), next
	}
	return all
}

// receipts returns the retained receipts, oldest first.
func (r *rig) receipts(l *Log) (all []*cbqs.Receipt) {
	for id := (*cbqs.ID)(nil); ; id = &all[0].PreviousCheckpoint {
		receipt, err := l.Checkpoint(r.Context(), id)
		if cbqs.CodeOf(err) == cbqs.CheckpointNotFound {
			return all
		}
		all = append([]*cbqs.Receipt{must.Get(receipt, err)}, all...)
	}
}

// verify gives the whole log to the verifier.
func (r *rig) verify(l *Log) cbqs.Report {
	v, records := cbqs.NewVerifier(r.snapshot, nil), r.readAll(l, cbqs.AnyScope(), Place{Sequence: 1}, 1<<20)
	for _, receipt := range r.receipts(l) {
		_ = v.Receipt(receipt) // Close returns the first fault
		for _, record := range records[receipt.FirstSequence-1 : receipt.LastSequence] {
			_ = v.Record(record.Sequence, cbqs.RecordHeader{StreamID: receipt.StreamID, LaneID: record.Lane}, record.Payload)
		}
	}
	return must.Get(v.Close())
}
