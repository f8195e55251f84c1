package delivery

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cotal/backlog"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// post is a valid message of CHAT.
type post struct {
	ep.Stored
	channel  string
	live     bool     // true if its channel has the class live
	mentions []string // the mentioned names, which get a copy
}

// fanOut stores the copies of a batch, and then acknowledges it. Each recipient gets its copies in order.
func (s *service) fanOut(ctx context.Context, batch []*store.Delivery) error {
	s.reportLost(batch)
	posts, err := s.posts(ctx, batch)
	if err != nil {
		return err
	}
	copies, err := s.route(ctx, posts, batch[len(batch)-1].Seq)
	if err != nil {
		return err
	}
	err = store.Each(ctx, slices.Collect(maps.Keys(copies)), func(ctx context.Context, who ep.Caller) error {
		for _, p := range copies[who] {
			if err := s.put(ctx, "INBOX", "dinbox", who, p.Stored, p.live); err != nil {
				return err
			}
			s.Count("fanout", "copied")
		}
		return nil
	})
	if err != nil {
		return err
	}
	return store.Each(ctx, batch, func(ctx context.Context, m *store.Delivery) error {
		if slices.ContainsFunc(posts, func(p *post) bool { return p.Seq == m.Seq }) {
			return m.Answer(ctx, store.Ack)
		}
		s.Count("fanout", "junk")
		return m.Answer(ctx, store.Term)
	})
}

// reportLost warns of messages that CHAT has dropped before the fan-out fetched them: it keeps only the newest of each sender in a channel
// (§8). The durable skips those, so the stream's sequence advances further than its own.
func (s *service) reportLost(batch []*store.Delivery) {
	var lost int64
	for _, m := range batch {
		if m.Seq > s.fetched.Stream {
			if m.ConsumerSeq > s.fetched.Consumer {
				lost += max(int64(m.Seq-s.fetched.Stream)-int64(m.ConsumerSeq-s.fetched.Consumer), 0)
			}
			s.fetched = nats.SequenceInfo{Stream: m.Seq, Consumer: m.ConsumerSeq}
		}
	}
	if lost > 0 {
		s.Count("fanout", "overrun")
		s.Log.Warn("channel messages were dropped or purged before members got their copies", "service", "fanout", "messages", lost)
	}
}

// posts parses a batch, and skips the invalid messages (the "permanent anomalies" of §4).
func (s *service) posts(ctx context.Context, batch []*store.Delivery) (posts []*post, err error) {
	classes := backlog.Classes{}
	for _, m := range batch {
		d, err := wire.Boundary{Open: true}.Receive(m.Subject, m.Data)
		channel := d.Subject.Channel
		if err = cmp.Or(err, ep.CheckChannel(channel)); err != nil {
			s.Log.Warn("discarded", "service", "fanout", "subject", ep.Cut(m.Subject, 200), "seq", m.Seq, "error", ep.Cut(err.Error(), 200))
			continue
		}
		p := &post{Stored: ep.Stored{Subject: m.Subject, Seq: m.Seq, Data: m.Data}, channel: channel}
		if p.live, err = classes.Live(ctx, s.conn, s.Space, channel); err != nil {
			return nil, err
		}
		if posts = append(posts, p); p.live {
			p.mentions = slices.Compact(slices.Sorted(slices.Values(d.Message.Mentions)))
		}
	}
	return posts, nil
}

// route chooses the recipients of each post: the channel's members, or on a live channel the mentioned agents.
func (s *service) route(ctx context.Context, posts []*post, last uint64) (map[ep.Caller][]*post, error) {
	members, err := s.membersUpTo(ctx, last)
	if err = errors.Join(err, s.refresh(ctx)); err != nil {
		return nil, err
	}
	var names map[string]ep.Caller
	if slices.ContainsFunc(posts, func(p *post) bool { return len(p.mentions) > 0 }) {
		if names, err = s.names(ctx); err != nil {
			return nil, err
		}
	}
	copies := map[ep.Caller][]*post{}
	for _, p := range posts {
		for _, who := range p.recipients(members, names) {
			if allowed, err := s.mayRead(ctx, who, p.channel); err != nil {
				return nil, err
			} else if allowed {
				copies[who] = append(copies[who], p)
			}
		}
	}
	return copies, nil
}

func (p *post) recipients(members map[string]duty.Member, names map[string]ep.Caller) (all []ep.Caller) {
	for _, name := range p.mentions {
		if names[name].Valid() {
			all = append(all, names[name])
		}
	}
	if !p.live {
		for _, member := range members {
			if member.Include(p.channel, p.Seq) {
				all = append(all, member.Caller)
			}
		}
	}
	return all
}

// membersUpTo marks the messages up to last as routed, and returns the current members. A later join starts after last.
func (s *service) membersUpTo(ctx context.Context, last uint64) (map[string]duty.Member, error) {
	s.routing.Lock()
	defer s.routing.Unlock()
	s.routed = max(s.routed, last)
	return s.members.Rows(ctx)
}

// names maps the names in presence to their lifecycles. An ambiguous name maps to the zero value (§4). An offline peer keeps its name
// unless a live peer has the same one.
func (s *service) names(ctx context.Context) (map[string]ep.Caller, error) {
	peers, err := s.roster.Rows(ctx)
	if err != nil {
		return nil, err
	}
	live, offline := map[string]ep.Caller{}, map[string]ep.Caller{}
	for id, peer := range peers {
		names, name, who := live, strings.ToLower(peer.Card.Name), ep.Caller{ID: id, UID: peer.LifecycleUID}
		if peer.Status == wire.StatusOffline {
			names = offline
		}
		if _, taken := names[name]; taken {
			who = ep.Caller{}
		}
		names[name] = who // unverified; mayRead checks the lifecycle against the mapping
	}
	maps.Copy(offline, live)
	return offline, nil
}

// put stores a copy. Its Nats-Msg-Id deduplicates retries. That id is built from the stream sequence, because the sender controls the
// message's own id.
func (s *service) put(ctx context.Context, stream, kind string, who ep.Caller, m ep.Stored, mention bool) error {
	seq := strconv.FormatUint(m.Seq, 10)
	header := nats.Header{nats.MsgIdHdr: {seq + "." + who.Dash()}, ep.CopySubject: {m.Subject}, ep.CopySeq: {seq}}
	if mention {
		header.Set(ep.CopyMention, "1")
	}
	to, subject := store.Stream(s.conn, s.Space.Stream(stream)), s.Space.Subject(kind, who.Tokens())
	_, err := to.Append(ctx, subject, m.Data, header)
	if errors.Is(err, nats.ErrMaxPayload) { // store an empty copy; the member reads the body from the channel's history
		_, err = to.Append(ctx, subject, nil, header)
	}
	return err
}
