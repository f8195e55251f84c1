package delivery

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cotal/backlog"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// cursorKey is where the members bucket has the last sequence of CHAT whose copies are stored.
const cursorKey = "fanout.cursor"

// sourceWait is how long a source may be silent before the posts that the other lacks count as lost. It is below ack_wait.
const sourceWait = 20 * time.Second

type cursor struct {
	Copied uint64 `json:"copied"`
}

// resume finds where the last copy of the services has stopped. The fan-out acknowledges only posts whose copies are stored, and that is
// all that an earlier release has left.
func (s *service) resume(ctx context.Context, fanout *nats.ConsumerInfo) error {
	at := cursor{fanout.AckFloor.Stream}
	if fanout.Delivered.Consumer == 0 && fanout.Config.DeliverPolicy == nats.DeliverAllPolicy { // only a purge has raised the floor
		at = cursor{}
	}
	revision, err := duty.Read(ctx, s.members.Store, cursorKey, &at)
	if err != nil {
		return err
	}
	s.revision = revision
	frontier, err := backlog.Frontier(ctx, s.conn, s.Space)
	s.copied = min(at.Copied, frontier) // CHAT may have been made anew
	s.routed = max(s.copied, fanout.Delivered.Stream)
	return err
}

// catchUp adopts the cursor of another copy of the services. Two copies overlap if one was frozen, and each then sees only some posts.
func (s *service) catchUp(ctx context.Context) error {
	var at cursor
	revision, err := duty.Read(ctx, s.members.Store, cursorKey, &at)
	if err == nil && revision != s.revision {
		s.revision, s.copied = revision, max(s.copied, at.Copied)
	}
	return err
}

// advance stores the cursor. It never moves that of another copy back.
func (s *service) advance(ctx context.Context, last uint64) error {
	for s.copied < last {
		data, _ := ep.Marshal(cursor{last}) // cannot fail: a number
		revision, err := s.members.Store.Update(ctx, cursorKey, data, s.revision)
		if err == nil {
			s.revision, s.copied = revision, last
		} else if !errors.Is(err, store.ErrLost) {
			return err
		} else if err := s.catchUp(ctx); err != nil {
			return err
		}
	}
	return nil
}

// source is one of the two readers of posts. CHAT is the quick way, but keeps only the newest posts of a sender in a channel (§8). INBOX has
// the broker's copy of each. Whichever has the next post delivers it.
type source struct {
	name      string
	other     *source
	delivered uint64 // the consumer's sequence of the last delivery
	cut       bool   // a delivery was lost on its way since the reader started
	next      uint64 // the post with which it waits at a hole, or 0
	silent    bool   // it was awaited in vain, and has had no post since
}

func newSources() (chat, inbox *source) {
	chat, inbox = &source{name: "CHAT"}, &source{name: "INBOX"}
	chat.other, inbox.other = inbox, chat
	return chat, inbox
}

// read returns the loop that reads a durable. posts returns those of a batch, and handles its other messages.
func (s *service) read(from *source, d *store.Durable, limit int, posts func(context.Context, []*store.Delivery) ([]ep.Stored, error)) func(context.Context) error {
	return func(ctx context.Context) error {
		info, err := d.Info(ctx)
		if err != nil {
			return err
		}
		from.delivered, from.cut = info.Delivered.Consumer, false
		return d.Consume(ctx, limit, func(ctx context.Context, batch []*store.Delivery) error {
			from.count(batch)
			s.copying.Lock()
			found, err := posts(ctx, batch)
			if err == nil {
				err = s.merge(ctx, from, found)
			}
			s.copying.Unlock()
			if err != nil {
				return err
			}
			return store.Each(ctx, batch, func(ctx context.Context, m *store.Delivery) error { return m.Answer(ctx, store.Ack) })
		})
	}
}

func (from *source) count(batch []*store.Delivery) {
	last := slices.MaxFunc(batch, func(a, b *store.Delivery) int { return cmp.Compare(a.ConsumerSeq, b.ConsumerSeq) }).ConsumerSeq
	from.cut = from.cut || last != from.delivered+uint64(len(batch))
	from.delivered = last
}

// errOvertaken makes a reader start again, with the deliveries that were lost on their way.
var errOvertaken = errors.New("posts have come out of order")

// merge delivers the posts of a source. At a hole it waits until the other has filled it, has reached it too, or falls silent. The caller holds
// the lock copying.
func (s *service) merge(ctx context.Context, from *source, posts []ep.Stored) error {
	defer func() { from.next = 0 }()
	from.silent = from.silent && len(posts) == 0
	for ctx.Err() == nil {
		if len(posts) > 0 && posts[0].Seq > s.copied+1 {
			if err := s.catchUp(ctx); err != nil {
				return err
			}
		}
		s.reached.Store(s.copied)
		if posts = slices.DeleteFunc(posts, func(p ep.Stored) bool { return p.Seq <= s.copied }); len(posts) == 0 {
			return nil
		}
		first, n := posts[0].Seq, 1
		for n < min(len(posts), fanOutBatch) && posts[n].Seq == posts[n-1].Seq+1 {
			n++
		}
		switch {
		case first == s.copied+1:
		case from.cut:
			return errOvertaken
		case from.other.silent:
			n = min(len(posts), fanOutBatch)
		case from.other.next < first:
			s.await(ctx, from, first)
			continue
		}
		if err := s.fanOut(ctx, posts[:n]); err != nil {
			return err
		}
		s.progress.Send()
	}
	return ctx.Err()
}

// await unlocks copying until there is news of the other source.
func (s *service) await(ctx context.Context, from *source, first uint64) {
	if from.next != first {
		from.next = first
		s.progress.Send()
	}
	progress, copied, silent := s.progress.Next(), s.copied, false
	s.copying.Unlock()
	select {
	case <-progress:
	case <-ctx.Done():
	case <-time.After(sourceWait):
		silent = true
	}
	s.copying.Lock()
	if silent && s.copied == copied {
		from.other.silent = true
		s.Log.Warn("posts that "+from.name+" has dropped did not come from "+from.other.name, "service", "fanout",
			"hint", "cotalctl explain cotal/storage#gaps")
	}
}

func ofChat(_ context.Context, batch []*store.Delivery) ([]ep.Stored, error) {
	return slice.Map(batch, func(m *store.Delivery) ep.Stored { return ep.Stored{Subject: m.Subject, Seq: m.Seq, Data: m.Data} }), nil
}

// ofInbox is the trusted reader (§8). Most entries are posts that were delivered from CHAT already. After a restart the broker may copy all
// of CHAT again.
func (s *service) ofInbox(ctx context.Context, batch []*store.Delivery) (posts []ep.Stored, _ error) {
	for _, m := range batch {
		subject, sourced := strings.CutPrefix(m.Subject, s.Space.Subject("dinbox.post", ""))
		if seq, known := sourceSeq(m.Msg); sourced && known {
			posts = append(posts, ep.Stored{Subject: subject, Seq: seq, Data: m.Data})
		} else if err := s.handOff(ctx, m); err != nil {
			return nil, err
		}
	}
	slices.SortFunc(posts, func(a, b ep.Stored) int { return cmp.Compare(a.Seq, b.Seq) })
	return posts, nil
}

// sourceSeq returns the sequence that the broker has noted in the last header of a copy. The sender has written the headers before it. So the
// value counts only if no other header mentions the key, and too few bytes are unaccounted for to hold the broker's line.
func sourceSeq(m *nats.Msg) (uint64, bool) {
	const key, frame, leastLine = "Nats-Stream-Source", len("NATS/1.0\n\n"), len("Nats-Stream-Source: CHAT_ 1")
	unread, mentions := m.Size()-len(m.Subject)-len(m.Reply)-len(m.Data)-frame, 0
	for name, values := range m.Header {
		for _, value := range values {
			unread -= len(name + ":" + value + "\n")
			mentions += strings.Count(name+":"+value, key+":")
		}
	}
	fields := strings.Fields(m.Header.Get(key))                                               // the stream, the sequence, and more
	if len(fields) < 2 || mentions != 1 || unread >= leastLine || m.Header["Status"] != nil { // the client makes a status up from the first line
		return 0, false
	}
	seq, err := strconv.ParseUint(fields[1], 10, 53)
	return seq, err == nil
}

// hole is a run of sequences that no post has.
type hole struct{ after, last uint64 }

func holes(copied uint64, posts []ep.Stored) (all []hole) {
	for _, p := range posts {
		if p.Seq > copied+1 {
			all = append(all, hole{copied, p.Seq - 1})
		}
		copied = max(copied, p.Seq)
	}
	return all
}

// handOff delivers an entry of INBOX that is for one member. An earlier release has made those.
func (s *service) handOff(ctx context.Context, m *store.Delivery) error {
	who, named := ep.ParseDash(strings.ReplaceAll(strings.TrimPrefix(m.Subject, s.Space.Subject("dinbox", "")), ".", "-"))
	message, isCopy := backlog.OpenCopy(s.Space, m.Msg)
	if !named || !isCopy {
		s.Count("reader", "junk")
		s.Log.Warn("discarded", "service", "reader", "subject", ep.Cut(m.Subject, 200), "seq", m.Seq)
		return nil
	}
	lifecycles, err := s.lifecycles(ctx)
	if err != nil {
		return err
	}
	origin, _ := wire.ParseSubject(message.Subject) // OpenCopy has checked it
	l, mention := lifecycles[who], m.Header.Get(ep.CopyMention) != ""
	if l == nil || !l.acl.MayRead(origin.Channel) || !mention && !l.Include(origin.Channel, message.Seq) {
		s.Count("reader", "refused")
		return nil
	}
	return s.put(ctx, who, message, mention)
}
