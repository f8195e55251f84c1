package delivery

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/internal/fair"
	"github.com/cotalctl/cotalctl/cotal/backlog"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// post is a valid message of CHAT.
type post struct {
	ep.Stored
	sender   string
	channel  string
	live     bool     // true if its channel has the class live
	mentions []string // the mentioned names, which get a copy
}

// lifecycle is a current lifecycle, with what decides which posts it gets.
type lifecycle struct {
	ep.Caller
	ep.Memberships
	acl *ep.ACL
}

// lifecycles reads the current lifecycles from the leader.
func (s *service) lifecycles(ctx context.Context) (map[ep.Caller]*lifecycle, error) {
	members, err := s.members.Rows(ctx)
	holders, failed := s.holders.Rows(ctx)
	if err := errors.Join(err, failed, s.mappings.Refresh(ctx)); err != nil {
		return nil, err
	}
	all := map[ep.Caller]*lifecycle{}
	for key, h := range holders {
		if m, err := s.mappings.Get(ctx, ep.MappingKey(h.ID)); err != nil {
			return nil, err
		} else if m != nil && m.Current(h.Target()) != nil {
			continue
		}
		member, has := members[key]
		if !has {
			member.Memberships = h.ACL.FirstMemberships()
		}
		all[h.Caller] = &lifecycle{h.Caller, member.Memberships, h.ACL}
	}
	return all, nil
}

// fanOut stores the copies of the next messages, and notes what a member misses. Each recipient gets its copies in order. The caller holds
// the lock copying.
func (s *service) fanOut(ctx context.Context, messages []ep.Stored) error {
	began := time.Now()
	last, lost := messages[len(messages)-1].Seq, holes(s.copied, messages)
	posts, err := s.posts(ctx, messages)
	if err != nil {
		return err
	}
	lifecycles, err := s.lifecyclesUpTo(ctx, last)
	if err != nil {
		return err
	}
	copies, err := s.route(ctx, posts, lifecycles)
	if err != nil {
		return err
	}
	s.reportLost(lost)
	if err := s.deliverAll(ctx, lifecycles, copies, lost); err != nil {
		return err
	}
	s.charge(posts, copies, time.Since(began))
	return s.advance(ctx, last)
}

// charge divides the time of a batch among its senders, by their posts and copies.
func (s *service) charge(posts []*post, copies map[ep.Caller][]*post, took time.Duration) {
	weights, total := map[string]float64{}, 0.0
	for _, list := range append(slices.Collect(maps.Values(copies)), posts) {
		for _, p := range list {
			weight := fair.Weight(int64(len(p.Data)))
			weights[p.sender] += weight
			total += weight
		}
	}
	for sender, weight := range weights {
		s.shares.Charge(sender, time.Duration(float64(took)*weight/total), s.Now())
	}
}

func (s *service) reportLost(lost []hole) {
	for _, h := range lost {
		s.Count("fanout", "overrun")
		s.Log.Warn("channel messages were dropped or purged before members got their copies", "service", "fanout", "messages", h.last-h.after)
	}
}

// posts parses messages, and skips the invalid ones (the "permanent anomalies" of §4).
func (s *service) posts(ctx context.Context, messages []ep.Stored) (posts []*post, err error) {
	classes := backlog.Classes{}
	for _, m := range messages {
		d, err := wire.Boundary{Open: true}.Receive(m.Subject, m.Data)
		channel := d.Subject.Channel
		if err = cmp.Or(err, ep.CheckChannel(channel)); err != nil {
			s.Count("fanout", "junk")
			s.Log.Warn("discarded", "service", "fanout", "subject", ep.Cut(m.Subject, 200), "seq", m.Seq, "error", ep.Cut(err.Error(), 200))
			continue
		}
		p := &post{Stored: m, sender: d.Subject.Sender.Dot(), channel: channel}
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
func (s *service) route(ctx context.Context, posts []*post, lifecycles map[ep.Caller]*lifecycle) (_ map[ep.Caller][]*post, err error) {
	var names map[string]ep.Caller
	if slices.ContainsFunc(posts, func(p *post) bool { return len(p.mentions) > 0 }) {
		if names, err = s.names(ctx, lifecycles); err != nil {
			return nil, err
		}
	}
	copies := map[ep.Caller][]*post{}
	for _, p := range posts {
		for who, l := range lifecycles {
			mentioned := slices.ContainsFunc(p.mentions, func(name string) bool { return names[name] == who })
			if (mentioned || !p.live && l.Include(p.channel, p.Seq)) && l.acl.MayRead(p.channel) {
				copies[who] = append(copies[who], p)
			}
		}
	}
	return copies, nil
}

// lifecyclesUpTo marks the messages up to last as routed, and returns the current lifecycles. A later join starts after last.
func (s *service) lifecyclesUpTo(ctx context.Context, last uint64) (map[ep.Caller]*lifecycle, error) {
	s.routing.Lock()
	defer s.routing.Unlock()
	s.routed = max(s.routed, last)
	return s.lifecycles(ctx)
}

// names maps names to lifecycles. An ambiguous name maps to the zero value (§4). A live peer's name comes before that of an offline one, and
// that before the actor of a lifecycle without presence.
func (s *service) names(ctx context.Context, lifecycles map[ep.Caller]*lifecycle) (map[string]ep.Caller, error) {
	peers, err := s.roster.Rows(ctx)
	if err != nil {
		return nil, err
	}
	live, offline, absent := map[string]ep.Caller{}, map[string]ep.Caller{}, map[string]ep.Caller{}
	add := func(names map[string]ep.Caller, name string, who ep.Caller) {
		name = strings.ToLower(name)
		if _, taken := names[name]; taken {
			who = ep.Caller{}
		}
		names[name] = who
	}
	for who := range lifecycles {
		if _, present := peers[who.ID]; !present {
			add(absent, who.Principal().Actor, who)
		}
	}
	for id, peer := range peers {
		names := live
		if peer.Status == wire.StatusOffline {
			names = offline
		}
		add(names, peer.Card.Name, ep.Caller{ID: id, UID: peer.LifecycleUID}) // unverified; route takes only a current lifecycle
	}
	maps.Copy(absent, offline)
	maps.Copy(absent, live)
	return absent, nil
}

// put stores a copy. Its Nats-Msg-Id deduplicates retries. That id is built from the stream sequence, because the sender controls the
// message's own id.
func (s *service) put(ctx context.Context, who ep.Caller, m ep.Stored, mention bool) error {
	header := nats.Header{}
	if mention {
		header.Set(ep.CopyMention, "1")
	}
	err := s.store(ctx, who, m, strconv.FormatUint(m.Seq, 10), header)
	if err == nil {
		s.Count("fanout", "copied")
		s.Count("reader", "delivered")
	}
	return err
}

func (s *service) store(ctx context.Context, who ep.Caller, m ep.Stored, id string, header nats.Header) error {
	header.Set(nats.MsgIdHdr, id+"."+who.Dash())
	header.Set(ep.CopySubject, m.Subject)
	header.Set(ep.CopySeq, strconv.FormatUint(m.Seq, 10))
	to, subject := store.Stream(s.conn, s.Space.Stream("DLV")), s.Space.Subject("dlv", who.Tokens())
	_, err := to.Append(ctx, subject, m.Data, header)
	if errors.Is(err, nats.ErrMaxPayload) { // store an empty copy; the member reads the body from the channel's history
		_, err = to.Append(ctx, subject, nil, header)
	}
	return err
}
