package ledger

import (
	"context"
	"errors"
	"iter"
	"strings"

	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
)

// Get reads an entry from the leader. With [ErrAbsent] it returns an entry that has only its key, ready to be created.
// With [ErrMarker] and [ErrCorrupt] the entry has key and revision.
func (s *Store) Get(ctx context.Context, key string) (Row, error) {
	if err := checkKey(key, false); err != nil {
		return Row{}, err
	}
	return s.read(ctx, key, jsapi.Query{LastFor: s.prefix + key})
}

// List reads the entries that match a pattern from the leader, oldest write first, with one request for each.
//
// It yields every entry that exists throughout the listing. An entry that is rewritten meanwhile, even by the loop itself, may be yielded again.
// The iteration continues after [ErrMarker] and [ErrCorrupt], and ends after any other error.
func (s *Store) List(ctx context.Context, pattern string) iter.Seq2[Row, error] {
	return s.ListAfter(ctx, pattern, 0)
}

// ListAfter is [Store.List] for the entries that were written after a revision.
func (s *Store) ListAfter(ctx context.Context, pattern string, revision uint64) iter.Seq2[Row, error] {
	return func(yield func(Row, error) bool) {
		if err := checkKey(pattern, true); err != nil {
			yield(Row{}, err)
			return
		}
		for next := revision + 1; ; {
			r, err := s.read(ctx, pattern, jsapi.Query{Seq: next, NextFor: s.prefix + pattern})
			if errors.Is(err, ErrAbsent) {
				return
			}
			next = r.Revision + 1
			if r.Revision != 0 && s.history.Load() {
				if r, err = s.Get(ctx, r.Key); r.Revision >= next || errors.Is(err, ErrAbsent) {
					continue // an older value of the key
				}
			}
			if !yield(r, err) || r.Revision == 0 {
				return
			}
		}
	}
}

func (s *Store) read(ctx context.Context, pattern string, query jsapi.Query) (Row, error) {
	if err := s.ready(ctx); err != nil {
		return Row{}, err
	}
	m, err := s.client(s.reader).Get(ctx, "KV_"+s.name, query)
	switch {
	case jsapi.CodeOf(err) == jsapi.CodeNoStream:
		s.proved.Store(0)
		return Row{}, s.fail(pattern, ErrShape, err)
	case err != nil:
		return Row{}, s.fail(pattern, ErrUnavailable, gaveUp(ctx, "$JS.API.STREAM.MSG.GET.KV_"+s.name, err))
	case m.Seq == 0:
		return Row{Key: pattern}, s.fail(pattern, ErrAbsent, nil)
	case !matches(s.prefix+pattern, m.Subject):
		return Row{}, s.fail(pattern, ErrUnavailable, errors.New("the answer is not the entry that was asked for"))
	}
	return s.row(m)
}

func (b *bucket) row(m jsapi.Message) (Row, error) {
	r := Row{Key: strings.TrimPrefix(m.Subject, b.prefix), Revision: m.Seq, Time: m.Time}
	if m.IsMarker() {
		return r, b.fail(r.Key, ErrMarker, nil)
	}
	if f := b.table.family(r.Key); f != nil {
		if err := f.checkStored(m.Data); err != nil {
			return r, b.fail(r.Key, ErrCorrupt, err)
		}
	}
	r.Value, r.seen = m.Data, &snapshot{m.Subject, m.Seq, string(m.Data), m.Header().Get(headerWriteID)}
	return r, nil
}
