package ledger

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
)

// Store is one bucket. It is safe for concurrent use and does not own its connections.
type Store struct {
	*bucket
	writer *nats.Conn
}

// bucket is the state that a store shares with the stores returned by [Store.Writer].
type bucket struct {
	reader    *nats.Conn
	name      string
	prefix    string // the subject prefix of rows
	table     Table
	noDirect  bool
	patience  time.Duration
	intercept func(context.Context, Row, func() error) error
	proved    atomic.Uint64 // the reader's reconnect count + 1 at the last successful Prove; 0 after ErrShape
	history   atomic.Bool   // whether the bucket keeps older values of a key
	turns     turns
}

// OpenOption changes how [Open] binds a bucket.
type OpenOption func(*bucket)

// NoDirect also refuses a bucket that lets followers answer other clients' reads (allow_direct).
func NoDirect() OpenOption { return func(b *bucket) { b.noDirect = true } }

// Patience limits how long one read or write is tried, unless its context ends sooner. The default is 15 seconds, which
// outlasts the election of a leader.
func Patience(d time.Duration) OpenOption { return func(b *bucket) { b.patience = d } }

// Intercept calls f in place of every write that the table allows. f makes the write by calling write, and Put returns
// f's error. Use it to log writes, or in a test to stop before or after each.
func Intercept(f func(ctx context.Context, r Row, write func() error) error) OpenOption {
	return func(b *bucket) { b.intercept = f }
}

// Open returns the store for a bucket, after checking it with [Store.Prove].
func Open(ctx context.Context, nc *nats.Conn, name string, t Table, options ...OpenOption) (*Store, error) {
	if !validToken(name) {
		return nil, fmt.Errorf("%w: %q is not a valid bucket name", ErrShape, name)
	}
	for _, f := range t {
		if err := checkKey(f.Pattern, true); err != nil {
			return nil, fmt.Errorf("table of bucket %s: %w", name, err)
		}
	}
	s := &Store{&bucket{reader: nc, name: name, prefix: "$KV." + name + ".", table: t, patience: 15 * time.Second}, nc}
	for _, o := range options {
		o(s.bucket)
	}
	if err := s.Prove(ctx); err != nil {
		return nil, err
	}
	return s, nil
}

// Writer returns a store that reads as s does and writes through nc, which must be in the same account. It is for
// credentials that may write a few keys and read nothing, and costs no request.
func (s *Store) Writer(nc *nats.Conn) *Store { return &Store{s.bucket, nc} }

// Error codes of the JetStream API.
const (
	codeNotAvailable  = 10008
	codeNoMessage     = 10037
	codeNoStream      = 10059
	codeWrongRevision = 10071
	codeOffline       = 10118
	codeNotReady      = 10163 // the leader cannot compare revisions yet
	codeInFlight      = 10164 // another write that is compared with the same key is being replicated
)

type apiError struct {
	Code        int    `json:"err_code"`
	Description string `json:"description"`
}

func (e *apiError) Error() string { return fmt.Sprintf("%s (%d)", e.Description, e.Code) }

func codeOf(err error) int {
	if e, ok := errors.AsType[*apiError](err); ok {
		return e.Code
	}
	return 0
}

// answer has the fields of all JetStream responses that this package reads.
type answer struct {
	Error    *apiError     `json:"error"`
	Config   *streamConfig `json:"config"`
	Message  *message      `json:"message"`
	Stream   string        `json:"stream"`
	Sequence uint64        `json:"seq"`
}

// request retries m until the server accepts or rejects it, or the patience runs out. silent reports whether any attempt got no answer.
func (b *bucket) request(ctx context.Context, nc *nats.Conn, m *nats.Msg) (a answer, silent bool, err error) {
	end := time.Now().Add(b.patience)
	for pause := time.Millisecond; ; pause = min(2*pause, 200*time.Millisecond) {
		if ctx.Err() != nil {
			return a, silent, because(ctx.Err(), err)
		}
		a, err = attempt(ctx, nc, m, min(b.patience/5, time.Until(end)))
		switch code := codeOf(err); {
		case code == codeNotAvailable, code == codeOffline, code == codeNotReady, code == codeInFlight:
		case errors.Is(err, nats.ErrNoResponders):
		case errors.Is(err, context.DeadlineExceeded):
			silent, err = true, fmt.Errorf("no answer on %s: the stream has no reachable leader, or the credential may not publish there", m.Subject)
		default:
			return a, silent || err != nil && code == 0, err
		}
		if time.Until(end) <= pause {
			return a, silent, err
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

func because(ended, last error) error {
	if last == nil {
		return ended
	}
	return fmt.Errorf("%w (%w)", last, ended)
}

func attempt(ctx context.Context, nc *nats.Conn, m *nats.Msg, wait time.Duration) (a answer, err error) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	reply, err := nc.RequestMsgWithContext(ctx, m)
	if err != nil {
		return a, err
	}
	if err := json.Unmarshal(reply.Data, &a); err != nil {
		return a, fmt.Errorf("the answer is not from JetStream: %w", err)
	}
	if a.Error != nil {
		return a, a.Error
	}
	return a, nil
}

func (b *bucket) fail(key string, kind, cause error) error {
	if cause == nil {
		return fmt.Errorf("%s in %s: %w", key, b.name, kind)
	}
	return fmt.Errorf("%s in %s: %w: %w", key, b.name, kind, cause)
}
