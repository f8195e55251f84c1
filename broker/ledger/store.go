package ledger

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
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
	prefix    string // the subject prefix of entries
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
// credentials that may write a few keys and read nothing, and it sends no request itself.
func (s *Store) Writer(nc *nats.Conn) *Store { return &Store{s.bucket, nc} }

// client returns a client that retries a request until the server accepts or rejects it, or the patience runs out.
func (b *bucket) client(nc *nats.Conn) jsapi.Client {
	return jsapi.Client{Send: nc.RequestMsgWithContext, Wait: b.patience / 5, Resend: true, Patience: b.patience}
}

// gaveUp explains the last error of a request to subject, if that is a timeout.
func gaveUp(ctx context.Context, subject string, err error) error {
	if jsapi.Transient(err) || !jsapi.Unanswered(err) || !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	err = fmt.Errorf("no answer on %s: the stream has no reachable leader, or the credential may not publish there", subject)
	if ctx.Err() != nil {
		return fmt.Errorf("%w (%w)", err, ctx.Err())
	}
	return err
}

func (b *bucket) fail(key string, kind, cause error) error {
	if cause == nil {
		return fmt.Errorf("%s in %s: %w", key, b.name, kind)
	}
	return fmt.Errorf("%s in %s: %w: %w", key, b.name, kind, cause)
}
