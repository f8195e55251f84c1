package ledger

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
)

const (
	headerRevision = "Nats-Expected-Last-Subject-Sequence"
	headerCompared = "Nats-Expected-Last-Subject-Sequence-Subject"
	// headerWriteID lets a writer recognize its own write when the acknowledgement was lost.
	headerWriteID = "Ledger-Write"
)

// Option changes one write.
type Option func(*writeOptions)

type writeOptions struct {
	fence *Row
	ttl   *time.Duration
}

// TTL makes the entry expire after d, rounded up to seconds. A later write without TTL makes it permanent. An expired entry can be created
// again, so if the entry exists to block something, d must last as long as that block is needed.
func TTL(d time.Duration) Option { return func(o *writeOptions) { o.ttl = &d } }

// Fence makes a write succeed only while another entry of the same bucket is still at its revision.
//
// The server compares only one revision per write. So the store checks the written entry's revision itself, by a read, and serializes fenced
// writes. This is safe if every write of that entry is fenced and only one store holds the fence.
func Fence(r Row) Option { return func(o *writeOptions) { o.fence = &r } }

// Put creates the entry if its Revision is 0, and otherwise replaces exactly that revision. It returns the stored entry. A write that gets no
// answer is retried; if its outcome stays unknown, the error is [ErrUnknown].
func (s *Store) Put(ctx context.Context, r Row, options ...Option) (Row, error) {
	var o writeOptions
	for _, option := range options {
		option(&o)
	}
	if err := s.check(ctx, r, o); err != nil {
		return Row{}, err
	}
	if s.intercept == nil {
		return s.write(ctx, r, o)
	}
	stored, result := Row{}, s.fail(r.Key, ErrUnavailable, errors.New("the write was intercepted"))
	if err := s.intercept(ctx, r, func() error { stored, result = s.write(ctx, r, o); return result }); err != nil {
		return Row{}, err
	}
	return stored, result
}

// Update reads an entry, calls change for its next value and writes that. It retries if another write came first. An absent entry has Revision
// 0. If change returns nil, Update writes nothing and returns the stored entry.
//
// Within a store, Update and [Gate.Finish] on one key are serialized, so a busy gate cannot starve a freeze. For the same reason change
// must not update its own key.
func (s *Store) Update(ctx context.Context, key string, change func(Row) ([]byte, error), options ...Option) (Row, error) {
	_, release, err := s.turns.take(ctx, key)
	if err != nil {
		return Row{}, s.fail(key, ErrUnavailable, err)
	}
	defer release()
	return s.update(ctx, key, change, options...)
}

func (s *Store) update(ctx context.Context, key string, change func(Row) ([]byte, error), options ...Option) (Row, error) {
	for end := time.Now().Add(s.patience); ; {
		r, err := s.Get(ctx, key)
		if err != nil && !errors.Is(err, ErrAbsent) {
			return Row{}, err
		}
		next, err := change(r)
		if err != nil || next == nil {
			return r, err
		}
		r.Value = next
		if r, err = s.Put(ctx, r, options...); !errors.Is(err, ErrLost) || time.Now().After(end) {
			return r, err
		}
	}
}

func (s *Store) check(ctx context.Context, r Row, o writeOptions) error {
	if err := checkKey(r.Key, false); err != nil {
		return err
	}
	f := s.table.family(r.Key)
	switch {
	case f == nil:
		return s.fail(r.Key, ErrMove, errors.New("the table has no such family"))
	case o.ttl != nil && !f.Expires:
		return s.fail(r.Key, ErrMove, fmt.Errorf("entries of %s are kept forever and cannot have a TTL", f.Pattern))
	case o.ttl != nil && *o.ttl <= 0:
		return s.fail(r.Key, ErrMove, errors.New("a TTL must be positive"))
	case o.fence != nil && (o.fence.Revision == 0 || checkKey(o.fence.Key, false) != nil):
		return s.fail(r.Key, ErrMove, errors.New("the fence is not a stored entry"))
	}
	var old []byte
	var err error
	if r.seen != nil && r.seen.revision == r.Revision && r.seen.subject == s.prefix+r.Key {
		old = []byte(r.seen.value)
	} else if r.Revision != 0 {
		if old, err = s.current(ctx, r); err != nil {
			return err
		}
	}
	if err := f.checkWrite(r.Key, old, r.Value); err != nil {
		return s.fail(r.Key, ErrMove, err)
	}
	return s.ready(ctx)
}

// current returns the stored value of r, or [ErrLost] if its revision has changed.
func (s *Store) current(ctx context.Context, r Row) ([]byte, error) {
	now, err := s.Get(ctx, r.Key)
	if err != nil && !errors.Is(err, ErrAbsent) {
		return nil, err
	}
	if now.Revision != r.Revision {
		return nil, s.fail(r.Key, ErrLost, nil)
	}
	return now.Value, nil
}

func (s *Store) write(ctx context.Context, r Row, o writeOptions) (Row, error) {
	if o.fence != nil {
		_, release, err := s.turns.take(ctx, "fence "+o.fence.Key)
		if err != nil {
			return Row{}, s.fail(r.Key, ErrUnavailable, err)
		}
		defer release()
		if _, err := s.current(ctx, r); err != nil {
			return Row{}, err
		}
	}
	id := rand.Text()
	m := &nats.Msg{Subject: s.prefix + r.Key, Data: r.Value, Header: s.header(r, o, id)}
	ack, err := s.client(s.writer).Publish(ctx, "KV_"+s.name, m)
	if err == nil {
		return Row{Key: r.Key, Value: r.Value, Revision: ack.Seq, seen: &snapshot{m.Subject, ack.Seq, string(r.Value), id}}, nil
	}
	lost := jsapi.CodeOf(err) == jsapi.CodeWrongSequence
	unknown := jsapi.Unanswered(err) || jsapi.CodeOf(err) != 0 && !jsapi.NotStored(err)
	switch err = gaveUp(ctx, m.Subject, err); {
	case lost && unknown:
		// The retry may have conflicted with this write's own first attempt.
		if now, err := s.Get(ctx, r.Key); err == nil && now.seen.writeID == id {
			return now, nil
		}
		return Row{}, s.fail(r.Key, ErrUnknown, errors.New("an attempt got no answer, and another write has been made since"))
	case unknown:
		return Row{}, s.fail(r.Key, ErrUnknown, err)
	case lost && o.fence != nil:
		return Row{}, s.fail(r.Key, ErrFenced, fmt.Errorf("%s is no longer at revision %d", o.fence.Key, o.fence.Revision))
	case lost:
		return Row{}, s.fail(r.Key, ErrLost, nil)
	}
	return Row{}, s.fail(r.Key, ErrUnavailable, err)
}

func (b *bucket) header(r Row, o writeOptions, id string) nats.Header {
	h := nats.Header{headerWriteID: {id}, headerRevision: {strconv.FormatUint(r.Revision, 10)}}
	if o.fence != nil {
		h.Set(headerRevision, strconv.FormatUint(o.fence.Revision, 10))
		h.Set(headerCompared, b.prefix+o.fence.Key)
	}
	if o.ttl != nil {
		h.Set("Nats-TTL", fmt.Sprintf("%ds", int64((*o.ttl-1)/time.Second+1)))
	}
	return h
}
