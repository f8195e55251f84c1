package provision

import (
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/provision/jsplan"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// This file reads the figures with which a change is assessed.

// observer returns a connection that may list the streams and consumers of an account.
func (s *Session) observer(ctx context.Context, account string) (_ *Conn, err error) {
	if s.space.Observe == nil {
		return s.conn(ctx, account, "")
	}
	key := "/" + account
	if c := s.conns[key]; c == nil || c.nc.IsClosed() {
		s.conns[key], err = s.space.Observe(ctx, account, append(ConsumerRequests(false), "STREAM.LIST")...)
	}
	return s.conns[key], err
}

// ObserveConsumers is [Session.ConsumerInfos] for any stream of an account, declared or not.
func (s *Session) ObserveConsumers(ctx context.Context, account, stream string) ([]jsplan.ConsumerInfo, error) {
	c, err := s.observer(ctx, account)
	if err != nil {
		return nil, err
	}
	return c.consumers(ctx, stream)
}

// Subjects returns how many messages a stream holds of each subject. It returns nil after an error, or if they are too many to ask for.
func (s *Session) Subjects(ctx context.Context, account, stream string) map[subject.Pattern]uint64 {
	c, err := s.observer(ctx, account)
	if err != nil {
		return nil
	}
	info, err := c.lister(stream).FewSubjects(ctx, ">")
	if err != nil {
		return nil
	}
	counts := map[subject.Pattern]uint64{}
	for name, n := range info.State.Subjects {
		counts[subject.Pattern(name)] = n
	}
	return counts
}

// HoldsNone reports whether a stream is known to have no message of some subjects.
func (s *Session) HoldsNone(ctx context.Context, account, stream string, subjects []string) bool {
	c, err := s.observer(ctx, account)
	return err == nil && !slices.ContainsFunc(subjects, func(p string) bool { return !c.lister(stream).Lacks(ctx, p) })
}

// HoldsOnly reports whether each of some patterns is known to match no stored subject beyond the narrower ones.
func (s *Session) HoldsOnly(ctx context.Context, account, stream string, subjects, narrower []string) bool {
	c, err := s.observer(ctx, account)
	patterns := slice.Map(narrower, func(part string) subject.Pattern { return subject.Pattern(part) })
	exceeds := func(text string) bool {
		wide := subject.Pattern(text)
		parts := slice.Filter(patterns, func(part subject.Pattern) bool { return subject.Covers(wide, part) })
		return parts == nil || !c.lister(stream).AllAmong(ctx, wide, parts)
	}
	return err == nil && !slices.ContainsFunc(subjects, exceeds)
}

func (c *Conn) lister(stream string) jsapi.Lister {
	return jsapi.Lister{Conn: c.nc, Info: func(ctx context.Context, body, answer any) error {
		return c.api(ctx, "STREAM.INFO."+stream, body, answer)
	}}
}

// finder returns the first message that fits a request.
type finder func(request map[string]any) (foundMessage, error)

type foundMessage struct {
	Seq     uint64
	Subject string
	Headers []byte `json:"hdrs"`
	Data    []byte
}

// search calls do, unless the messages of a stream cannot be read, or one might be too large for a leaf node connection on the way.
func (s *Session) search(ctx context.Context, account, stream string, do func(finder)) {
	requests := []string{"STREAM.MSG.GET." + stream, "STREAM.INFO." + stream}
	with := func(c *Conn) error {
		if c.lister(stream).CanGet(ctx) {
			do(func(request map[string]any) (foundMessage, error) {
				var found struct{ Message foundMessage }
				err := c.api(ctx, requests[0], request, &found)
				return found.Message, err
			})
		}
		return nil
	}
	switch {
	case s.space.FixedLogin:
	case s.space.Observe == nil:
		_ = s.once(ctx, account, requests, with) // without a connection, nothing is known
	default:
		if c, err := s.space.Observe(ctx, account, requests...); err == nil {
			defer c.Close()
			_ = with(c) // it does not fail
		}
	}
}

// FirstSince returns the sequence of a stream's first message since a time, or 0 if that is not known.
func (s *Session) FirstSince(ctx context.Context, account, stream string, since time.Time) (first uint64) {
	s.search(ctx, account, stream, func(find finder) {
		m, _ := find(map[string]any{"start_time": since})
		first = m.Seq
	})
	return first
}

// Rollup returns the sequence of a stream's first message if that is a rollup of the whole stream. It returns NoMessage if it is none, and
// 0 if that is not known.
func (s *Session) Rollup(ctx context.Context, account, stream string) (seq uint64) {
	s.search(ctx, account, stream, func(find finder) {
		m, err := find(map[string]any{"seq": 1, "next_by_subj": ">"})
		seq = m.Seq
		if err == nil && !strings.EqualFold(m.header(nats.MsgRollup), nats.MsgRollupAll) {
			seq = NoMessage
		}
	})
	return seq
}

// LargerOfLastTwo returns the bytes of the larger of a stream's last two messages up to a sequence, with subject and headers. It returns 0 if that
// is not known.
func LargerOfLastTwo(ctx context.Context, s *Session, account, stream string, lastSeq uint64) (size uint64) {
	s.search(ctx, account, stream, func(find finder) {
		last, err := find.before(lastSeq + 1)
		if err != nil || last.Seq == 0 {
			return
		}
		if previous, err := find.before(last.Seq); err == nil {
			size = max(last.size(), previous.size())
		}
	})
	return size
}

func (m foundMessage) size() uint64 { return uint64(len(m.Subject) + len(m.Headers) + len(m.Data)) }

// before returns the last message before a sequence, or the zero value. A server searches only forwards, so this is a binary search.
func (find finder) before(seq uint64) (last foundMessage, _ error) {
	for end, from := seq, seq-1; from > last.Seq; from = (last.Seq + end) / 2 {
		m, err := find(map[string]any{"seq": from, "next_by_subj": ">"})
		switch {
		case err != nil && jsapi.CodeOf(err) != jsapi.CodeNoMessage:
			return last, err
		case err == nil && m.Seq < seq:
			last = m
		default:
			end = from
		}
	}
	return last, nil
}

// MessageIDs reads the newest messages of a stream, up to a sequence. It returns their Nats-Msg-Id only if it has seen all messages.
// none means that they have no ids, which is taken for the habit of the stream's publishers.
func MessageIDs(ctx context.Context, s *Session, account, stream string, lastSeq uint64) (all []string, none bool) {
	const newest = 64
	s.search(ctx, account, stream, func(find finder) {
		first, err := find(map[string]any{"seq": 1, "next_by_subj": ">"})
		if err != nil {
			return
		}
		last, err := find.before(lastSeq + 1)
		if err != nil {
			return
		}
		from := max(first.Seq, last.Seq-min(last.Seq, newest-1))
		var ids []string
		for seq := from; seq <= last.Seq; {
			m, err := find(map[string]any{"seq": seq, "next_by_subj": ">"})
			if jsapi.CodeOf(err) == jsapi.CodeNoMessage {
				break
			}
			if err != nil {
				return
			}
			seq = m.Seq + 1
			if id := m.header(nats.MsgIdHdr); id != "" {
				ids = append(ids, id)
			}
		}
		none = ids == nil
		if from == first.Seq {
			all = ids
		}
	})
	return all, none
}

func (m foundMessage) header(name string) string {
	headers, _ := nats.DecodeHeadersMsg(m.Headers) // nil if it has none
	return headers.Get(name)
}

// Lags returns the lags of a stream's sources or of its mirror, by name. It returns nil after an error.
func Lags(ctx context.Context, s *Session, account, stream string) map[string]uint64 {
	c, err := s.observer(ctx, account)
	if err != nil {
		return nil
	}
	info, _ := c.stream(ctx, stream) // nil after an error
	return info.lags()
}

// Search asks for the first message of some subjects after a sequence.
type Search struct {
	After    uint64
	Subjects []string
}

// NoMessage is the answer to a [Search] that finds none.
const NoMessage = math.MaxUint64

// FirstAfter returns a sequence or NoMessage for each search of a stream, or 0 if that is not known. It sends a limited number of requests.
func FirstAfter(ctx context.Context, s *Session, account, stream string, searches []Search) []uint64 {
	requestsLeft := 256
	firsts := make([]uint64, len(searches))
	s.search(ctx, account, stream, func(find finder) {
		for i, search := range searches {
			if len(search.Subjects) > requestsLeft {
				continue
			}
			requestsLeft -= len(search.Subjects)
			firsts[i] = NoMessage
			for _, p := range search.Subjects {
				if m, err := find(map[string]any{"seq": search.After + 1, "next_by_subj": p}); jsapi.CodeOf(err) != jsapi.CodeNoMessage {
					firsts[i] = min(firsts[i], m.Seq) // 0 after an error
				}
			}
		}
	})
	return firsts
}
