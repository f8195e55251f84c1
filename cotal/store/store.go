// Package store reads and writes the streams and buckets of a space, using only the permissions that the contract grants. It reads from
// the leader, writes with create-only or compare-and-set, and binds to existing durables. The jetstream package of
// nats.go would also ask for STREAM.INFO, and read from followers.
package store

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/internal/inbox"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
)

const (
	// An attempt that gets no answer is made again after firstWait, then after twice as long, up to lastWait.
	firstWait, lastWait = time.Second, 4 * time.Second
	pause               = 50 * time.Millisecond
)

// Errors that callers branch on.
var (
	ErrLost   = errors.New("another write came first")
	ErrMarker = errors.New("it has a deletion marker")
	// ErrNotStored is in an error of [Store.Append] if the message is provably not stored. After any other error, it may be.
	ErrNotStored = errors.New("the message is not stored")
)

// notStored adds [ErrNotStored] to an error, and keeps its text.
type notStored struct{ error }

func (e notStored) Unwrap() []error { return []error{e.error, ErrNotStored} }

// APIError is a refusal by JetStream.
type APIError struct {
	Status      int    `json:"code"`
	Code        int    `json:"err_code"`
	Description string `json:"description"`
}

func (e *APIError) Error() string { return fmt.Sprintf("%s (%d)", e.Description, e.Code) }

// CodeOf returns JetStream's number of an error, or 0.
func CodeOf(err error) int {
	if e, ok := errors.AsType[*APIError](err); ok {
		return e.Code
	}
	return 0
}

// IsFull reports whether a write has failed because the server or the account has no room.
func IsFull(err error) bool { return jsapi.NoRoom(CodeOf(err)) }

// Request asks JetStream until it answers or ctx ends, and decodes the answer. The request must be safe to repeat.
func Request(ctx context.Context, nc *nats.Conn, msg *nats.Msg, answer any) error {
	data, err := client(nc).Request(ctx, msg)
	if err != nil || answer == nil { // the reply to an acknowledgement is empty
		return public(ctx, msg.Subject, err)
	}
	return jsapi.Decode(data, answer)
}

func client(nc *nats.Conn) jsapi.Client {
	send := func(ctx context.Context, msg *nats.Msg) (*nats.Msg, error) { return inbox.Request(ctx, nc, msg) }
	return jsapi.Client{Send: send, Wait: firstWait, MaxWait: lastWait, Resend: true, Patience: jsapi.Forever}
}

// public converts a request's error to an [*APIError], or returns the context's error if the context ended the retries.
func public(ctx context.Context, subject string, err error) error {
	if cut, ok := errors.AsType[*jsapi.Interrupted](err); ok {
		return fmt.Errorf("no answer to %.120s (%v): %w", subject, cut.Last, cut.Ended)
	} else if ended := ctx.Err(); ended != nil && errors.Is(err, ended) {
		return fmt.Errorf("no answer to %.120s: %w", subject, ended)
	} else if refusal, ok := errors.AsType[*jsapi.Error](err); ok {
		return (*APIError)(refusal)
	}
	return err
}

// Sleep waits, or returns the error of a context that ends first.
func Sleep(ctx context.Context, d time.Duration) error { return retry.Sleep(ctx, d) }

// Store is a KV bucket, or a stream that is used like one, with its subjects as keys.
type Store struct {
	Conn   *nats.Conn
	Name   string // the stream's name
	prefix string // subject prefix, for a bucket
}

// Stream returns the stream of that name. It does not contact the broker.
func Stream(nc *nats.Conn, name string) Store { return Store{nc, name, ""} }

// Bucket returns the bucket of that name.
func Bucket(nc *nats.Conn, name string) Store { return Store{nc, "KV_" + name, "$KV." + name + "."} }

// Entry is the stored message of a key. Seq is 0 if there is none.
type Entry struct {
	Key  string
	Seq  uint64
	Data []byte
	Time time.Time
}

// Get reads the last message of a key from the leader. With [ErrMarker] the entry has its key and sequence.
func (s Store) Get(ctx context.Context, key string) (Entry, error) {
	return s.read(ctx, key, jsapi.Query{LastFor: s.prefix + key})
}

// List reads the messages that match pattern and have a sequence above after, oldest first, with one request for each. A key that is
// rewritten meanwhile can come again. After [ErrMarker] the loop may go on; any other error is the last.
func (s Store) List(ctx context.Context, pattern string, after uint64) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		for {
			e, err := s.read(ctx, pattern, jsapi.Query{Seq: after + 1, NextFor: s.prefix + pattern})
			if e.Seq == 0 && err == nil || !yield(e, err) || e.Seq == 0 {
				return
			}
			after = e.Seq
		}
	}
}

func (s Store) read(ctx context.Context, key string, query jsapi.Query) (Entry, error) {
	m, err := client(s.Conn).Get(ctx, s.Name, query)
	if err != nil {
		return Entry{Key: key}, s.fail(key, public(ctx, "$JS.API.STREAM.MSG.GET."+s.Name, err))
	} else if m.Seq == 0 {
		return Entry{Key: key}, nil
	}
	e := Entry{strings.TrimPrefix(m.Subject, s.prefix), m.Seq, m.Data, m.Time}
	if s.prefix != "" && m.IsMarker() {
		return e, s.fail(e.Key, ErrMarker)
	}
	return e, nil
}

func (s Store) fail(key string, err error) error {
	return fmt.Errorf("%s: %.400s: %w", s.Name, key, err)
}

// Append stores a message and returns its sequence. After a lost answer it is sent again, so only a message id in the header
// keeps it from being stored twice.
func (s Store) Append(ctx context.Context, key string, data []byte, header nats.Header) (uint64, error) {
	ack, err := client(s.Conn).Publish(ctx, s.Name, &nats.Msg{Subject: s.prefix + key, Data: data, Header: header})
	if err == nil {
		return ack.Seq, nil
	}
	failure := s.fail(key, public(ctx, s.prefix+key, err))
	if jsapi.NotStored(err) {
		return 0, notStored{failure}
	}
	return 0, failure
}

// Update stores a message if the key's last sequence is still the given one; 0 means that the key is absent. [ErrLost] can also mean that
// this write succeeded and its answer was lost, so read the key again.
func (s Store) Update(ctx context.Context, key string, data []byte, last uint64) (uint64, error) {
	return s.UpdateWith(ctx, key, data, last, nats.Header{})
}

// UpdateWith is [Store.Update] for a message with a header. It adds the expected sequence to that header.
func (s Store) UpdateWith(ctx context.Context, key string, data []byte, last uint64, header nats.Header) (uint64, error) {
	header.Set(nats.ExpectedLastSubjSeqHdr, strconv.FormatUint(last, 10))
	seq, err := s.Append(ctx, key, data, header)
	if code := CodeOf(err); code == jsapi.CodeWrongSequence || code != 0 && strings.Contains(err.Error(), "messages per subject") {
		return 0, s.fail(key, ErrLost)
	}
	return seq, err
}

// Create stores a message unless the key has one, and returns the stored message.
func (s Store) Create(ctx context.Context, key string, data []byte) (Entry, error) {
	for {
		seq, err := s.Update(ctx, key, data, 0)
		if !errors.Is(err, ErrLost) {
			return Entry{Key: key, Seq: seq, Data: data}, err
		}
		if winner, err := s.Get(ctx, key); err != nil || winner.Seq != 0 {
			return winner, err
		}
		if err := retry.Sleep(ctx, pause); err != nil { // the competing write is not committed yet, or was already consumed from a work queue
			return Entry{}, s.fail(key, err)
		}
	}
}

// Edit reads a key, passes it to change, and writes the result with compare-and-set, retrying on a conflict. change returns nil to write
// nothing, and may be called with its own earlier result. Edit returns the stored message.
func (s Store) Edit(ctx context.Context, key string, change func(old Entry) ([]byte, error)) (Entry, error) {
	for {
		old, err := s.Get(ctx, key)
		if err != nil {
			return old, err
		}
		data, err := change(old)
		if err != nil || data == nil {
			return old, err
		}
		if seq, err := s.Update(ctx, key, data, old.Seq); !errors.Is(err, ErrLost) {
			return Entry{Key: key, Seq: seq, Data: data}, err
		}
	}
}
