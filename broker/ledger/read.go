package ledger

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
)

type message struct {
	Subject  string    `json:"subject"`
	Sequence uint64    `json:"seq"`
	Header   []byte    `json:"hdrs"`
	Data     []byte    `json:"data"`
	Time     time.Time `json:"time"`
}

// Get reads a row from the leader. With [ErrAbsent] it returns a row that has only its key, ready to be created.
// With [ErrMarker] and [ErrCorrupt] the row has key and revision.
func (s *Store) Get(ctx context.Context, key string) (Row, error) {
	if err := checkKey(key, false); err != nil {
		return Row{}, err
	}
	return s.read(ctx, key, []byte(`{"last_by_subj":"`+s.prefix+key+`"}`))
}

// List reads the rows that match a pattern from the leader, oldest write first, with one request for each.
//
// It yields every row that exists throughout the listing. A row that is rewritten meanwhile, even by the loop itself, may be yielded again.
// The iteration continues after [ErrMarker] and [ErrCorrupt], and ends after any other error.
func (s *Store) List(ctx context.Context, pattern string) iter.Seq2[Row, error] {
	return s.ListAfter(ctx, pattern, 0)
}

// ListAfter is [Store.List] for the rows that were written after a revision.
func (s *Store) ListAfter(ctx context.Context, pattern string, revision uint64) iter.Seq2[Row, error] {
	return func(yield func(Row, error) bool) {
		if err := checkKey(pattern, true); err != nil {
			yield(Row{}, err)
			return
		}
		for next := revision + 1; ; {
			r, err := s.read(ctx, pattern, fmt.Appendf(nil, `{"seq":%d,"next_by_subj":"%s%s"}`, next, s.prefix, pattern))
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

func (s *Store) read(ctx context.Context, pattern string, body []byte) (Row, error) {
	if err := s.ready(ctx); err != nil {
		return Row{}, err
	}
	a, _, err := s.request(ctx, s.reader, &nats.Msg{Subject: "$JS.API.STREAM.MSG.GET.KV_" + s.name, Data: body})
	switch {
	case codeOf(err) == codeNoMessage:
		return Row{Key: pattern}, s.fail(pattern, ErrAbsent, nil)
	case codeOf(err) == codeNoStream:
		s.proved.Store(0)
		return Row{}, s.fail(pattern, ErrShape, err)
	case err != nil:
		return Row{}, s.fail(pattern, ErrUnavailable, err)
	case a.Message == nil || a.Message.Sequence == 0 || !matches(s.prefix+pattern, a.Message.Subject):
		return Row{}, s.fail(pattern, ErrUnavailable, errors.New("the answer is not the row that was asked for"))
	}
	return s.row(a.Message)
}

func (b *bucket) row(m *message) (Row, error) {
	r := Row{Key: strings.TrimPrefix(m.Subject, b.prefix), Revision: m.Sequence, Time: m.Time}
	var writeID string
	for line := range strings.Lines(string(m.Header)) {
		switch name, value, _ := strings.Cut(line, ":"); {
		case strings.EqualFold(name, "KV-Operation"), strings.EqualFold(name, "Nats-Marker-Reason"):
			return r, b.fail(r.Key, ErrMarker, nil)
		case name == headerWriteID:
			writeID = strings.TrimSpace(value)
		}
	}
	if f := b.table.family(r.Key); f != nil {
		if err := f.checkStored(m.Data); err != nil {
			return r, b.fail(r.Key, ErrCorrupt, err)
		}
	}
	r.Value, r.seen = m.Data, &snapshot{m.Subject, m.Sequence, string(m.Data), writeID}
	return r, nil
}
