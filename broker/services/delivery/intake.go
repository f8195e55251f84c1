package delivery

import (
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

// sourceWait is how long INBOX may be silent before the posts that CHAT has dropped count as lost. It is below ack_wait.
const sourceWait = 20 * time.Second

type cursor struct {
	Copied uint64 `json:"copied"`
}

// resume finds where the last copy of the services has stopped. The fan-out acknowledges only posts whose copies are stored, and that is
// all that an earlier release has left.
func (s *service) resume(ctx context.Context, fanout *nats.ConsumerInfo) error {
	at := cursor{fanout.AckFloor.Stream}
	if _, err := duty.Read(ctx, s.members.Store, cursorKey, &at); err != nil {
		return err
	}
	frontier, err := backlog.Frontier(ctx, s.conn, s.Space)
	s.copied = min(at.Copied, frontier) // CHAT may have been made anew
	s.routed = max(s.copied, fanout.Delivered.Stream)
	return err
}

// fromChat delivers posts from CHAT, which is the quick way. CHAT keeps only the newest posts of a sender in a channel (§8), so at a hole
// it lets INBOX go first.
func (s *service) fromChat(ctx context.Context, batch []*store.Delivery) error {
	posts := slice.Map(batch, func(m *store.Delivery) ep.Stored { return ep.Stored{Subject: m.Subject, Seq: m.Seq, Data: m.Data} })
	s.copying.Lock()
	s.awaitHoles(ctx, posts)
	err := s.fanOut(ctx, posts)
	s.copying.Unlock()
	if err != nil {
		return err
	}
	return acknowledge(ctx, batch)
}

// awaitHoles returns when the posts follow the copied ones without a hole, or INBOX has fallen silent. The caller holds the lock copying.
func (s *service) awaitHoles(ctx context.Context, posts []ep.Stored) {
	for !s.silent && ctx.Err() == nil && holes(s.copied, posts) != nil {
		progress, silent := s.progress.Next(), false
		s.copying.Unlock()
		select {
		case <-progress:
		case <-ctx.Done():
		case <-time.After(sourceWait):
			silent = true
		}
		s.copying.Lock()
		s.silent = silent
	}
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

// errOvertaken makes the reader start again, with the deliveries that were lost on their way.
var errOvertaken = errors.New("posts have come out of order")

// fromInbox is the trusted reader (§8). Most entries are posts that fromChat has delivered already. After a restart the broker may copy all
// of CHAT again.
func (s *service) fromInbox(ctx context.Context, batch []*store.Delivery) error {
	s.copying.Lock()
	defer s.copying.Unlock()
	defer s.progress.Send()
	var posts []ep.Stored
	for _, m := range batch {
		if p, ok := s.sourced(m); ok {
			posts, s.silent = append(posts, p), false
		} else if err := s.handOff(ctx, m); err != nil {
			return err
		}
	}
	if found := holes(s.copied, posts); found != nil && found[0].after != s.doubted-1 {
		s.doubted = found[0].after + 1 // a hole that is still there at the second try is real
		return errOvertaken
	}
	for some := range slices.Chunk(posts, fanOutBatch) {
		if err := s.fanOut(ctx, some); err != nil {
			return err
		}
	}
	return acknowledge(ctx, batch)
}

// sourced returns the post that the broker has copied into an entry of INBOX. Its header comes after those of the sender.
func (s *service) sourced(m *store.Delivery) (ep.Stored, bool) {
	subject, ok := strings.CutPrefix(m.Subject, s.Space.Subject("dinbox.post", ""))
	origins := m.Header.Values("Nats-Stream-Source")
	if !ok || len(origins) == 0 {
		return ep.Stored{}, false
	}
	fields := append(strings.Fields(origins[len(origins)-1]), "", "") // the stream, the sequence, and more
	seq, err := strconv.ParseUint(fields[1], 10, 53)
	return ep.Stored{Subject: subject, Seq: seq, Data: m.Data}, err == nil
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

func acknowledge(ctx context.Context, batch []*store.Delivery) error {
	return store.Each(ctx, batch, func(ctx context.Context, m *store.Delivery) error { return m.Answer(ctx, store.Ack) })
}
