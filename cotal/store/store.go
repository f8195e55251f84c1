// Package store reads and writes the streams and buckets of a space with no more grants than the contract gives: reads from
// the leader, writes that are create-only or compare-and-set, and durables that are only bound. The jetstream package of
// nats.go would also ask for STREAM.INFO, and read from followers.
package store

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"strconv"
	"strings"
	"time"

	jsonv2 "github.com/go-json-experiment/json"
	jsonv1 "github.com/go-json-experiment/json/v1"
	"github.com/nats-io/nats.go"
)

const (
	// An attempt that gets no answer is made again after firstWait, then after twice as long, up to lastWait.
	firstWait, lastWait = time.Second, 4 * time.Second
	pause               = 50 * time.Millisecond

	codeNoMessage = 10037
)

// Errors that callers branch on.
var (
	ErrLost   = errors.New("another write came first")
	ErrMarker = errors.New("it has a deletion marker")
)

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

// Request asks JetStream until it answers or ctx ends, and decodes the answer. The request must be safe to repeat.
func Request(ctx context.Context, nc *nats.Conn, msg *nats.Msg, answer any) error {
	for wait := firstWait; ; {
		attempt, cancel := context.WithTimeout(ctx, wait)
		reply, err := nc.RequestMsgWithContext(attempt, msg)
		cancel()
		if err == nil {
			err = decode(reply.Data, answer)
		}
		if !transient(err) {
			return err
		} else if errors.Is(err, context.DeadlineExceeded) {
			wait = min(2*wait, lastWait)
		}
		if Sleep(ctx, pause) == nil {
			continue
		} else if errors.Is(err, ctx.Err()) {
			return fmt.Errorf("no answer to %.120s: %w", msg.Subject, ctx.Err())
		}
		return fmt.Errorf("no answer to %.120s (%v): %w", msg.Subject, err, ctx.Err())
	}
}

func decode(data []byte, answer any) error {
	if len(data) == 0 && answer == nil { // the reply to an acknowledgement is empty
		return nil
	}
	var failed struct{ Error *APIError }
	if head := string(data[:min(len(data), 96)]); strings.Contains(head, `"error":`) && json.Unmarshal(data, &failed) == nil && failed.Error != nil {
		return failed.Error
	} else if answer == nil {
		return nil
	}
	return jsonv2.Unmarshal(data, answer, lenient)
}

// lenient decodes like encoding/json, but in one pass instead of two.
var lenient = jsonv2.JoinOptions(jsonv1.DefaultOptionsV1(), jsonv1.ReportErrorsWithLegacySemantics(false))

// transient reports whether a retry may help: there is no connection, no leader, or no answer yet.
func transient(err error) bool {
	const unavailable, offline, consumerOffline, noLeader = 10008, 10118, 10119, 10009
	switch CodeOf(err) {
	case unavailable, offline, consumerOffline, noLeader:
		return true
	}
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) || errors.Is(err, nats.ErrNoResponders) ||
		errors.Is(err, nats.ErrReconnectBufExceeded) || errors.Is(err, nats.ErrConnectionReconnecting)
}

// Sleep waits, or returns the error of a context that ends first.
func Sleep(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
	return ctx.Err()
}

// Store is a stream, whose keys are subjects, or a bucket.
type Store struct {
	Conn   *nats.Conn
	Name   string // the stream's name
	prefix string // subject prefix, for a bucket
}

// Stream returns the stream of that name. It asks nothing of the broker.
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
	return s.read(ctx, key, map[string]any{"last_by_subj": s.prefix + key})
}

// List reads the messages that match a pattern and follow a sequence, oldest first, with one request for each. A key that is
// rewritten meanwhile can come again. After [ErrMarker] the loop may go on; any other error is the last.
func (s Store) List(ctx context.Context, pattern string, after uint64) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		for {
			e, err := s.read(ctx, pattern, map[string]any{"seq": after + 1, "next_by_subj": s.prefix + pattern})
			if e.Seq == 0 && err == nil || !yield(e, err) || e.Seq == 0 {
				return
			}
			after = e.Seq
		}
	}
}

func (s Store) read(ctx context.Context, key string, query map[string]any) (Entry, error) {
	var answer struct {
		Message struct {
			Subject    string
			Seq        uint64
			Hdrs, Data []byte
			Time       time.Time
		}
	}
	body, _ := json.Marshal(query) // cannot fail: only strings and numbers
	err := Request(ctx, s.Conn, &nats.Msg{Subject: "$JS.API.STREAM.MSG.GET." + s.Name, Data: body}, &answer)
	m := answer.Message
	switch {
	case CodeOf(err) == codeNoMessage:
		return Entry{Key: key}, nil
	case err == nil && m.Seq == 0:
		err = errors.New("the answer has no message")
	}
	if err != nil {
		return Entry{Key: key}, s.fail(key, err)
	}
	e := Entry{strings.TrimPrefix(m.Subject, s.prefix), m.Seq, m.Data, m.Time}
	if headers := strings.ToLower(string(m.Hdrs)); s.prefix != "" && (strings.Contains(headers, "\nkv-operation:") || strings.Contains(headers, "\nnats-marker-reason:")) {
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
	var ack struct {
		Stream string
		Seq    uint64
	}
	err := Request(ctx, s.Conn, &nats.Msg{Subject: s.prefix + key, Data: data, Header: header}, &ack)
	if err == nil && (ack.Stream != s.Name || ack.Seq == 0) {
		err = errors.New("the answer is not this stream's acknowledgement")
	}
	if err != nil {
		return 0, s.fail(key, err)
	}
	return ack.Seq, nil
}

// Update stores a message if the key's last sequence is still the given one; 0 means that the key is absent. [ErrLost] can also mean that
// this write succeeded and its answer was lost, so read the key again.
func (s Store) Update(ctx context.Context, key string, data []byte, last uint64) (uint64, error) {
	return s.UpdateWith(ctx, key, data, last, nats.Header{})
}

// UpdateWith is [Store.Update] for a message with a header, to which it adds its condition.
func (s Store) UpdateWith(ctx context.Context, key string, data []byte, last uint64, header nats.Header) (uint64, error) {
	const wrongSequence, inFlight = 10071, 10164
	header.Set(nats.ExpectedLastSubjSeqHdr, strconv.FormatUint(last, 10))
	seq, err := s.Append(ctx, key, data, header)
	if code := CodeOf(err); code == wrongSequence || code == inFlight || code != 0 && strings.Contains(err.Error(), "messages per subject") {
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
		if err := Sleep(ctx, pause); err != nil { // the competing write is not committed yet, or was already consumed from a work queue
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
