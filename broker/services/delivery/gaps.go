package delivery

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// maxSendersBytes bounds the names in a gap. A sender that is not among them is judged anew for each post.
const maxSendersBytes = 4 << 10

// parcel is what one member gets of a batch.
type parcel struct {
	to          *lifecycle
	pile        *pile
	stored, gap duty.Gap
	notice      duty.Gap // the gap to tell of first, if Untold is not 0
	posts       []*post
}

func (p *parcel) miss(count, last uint64, channel string) {
	if last > p.stored.Last { // otherwise an earlier attempt has counted them
		p.gap.Missed += count
		p.gap.Untold += count
		p.gap.Last, p.gap.Channel = max(p.gap.Last, last), channel
	}
}

// deliverAll stores each member's copies as far as there is room, and records the others and the lost posts as its gap.
func (s *service) deliverAll(ctx context.Context, lifecycles map[ep.Caller]*lifecycle, copies map[ep.Caller][]*post, lost []hole) error {
	var adding amount
	for _, posts := range copies {
		for _, p := range posts {
			adding = adding.plus(1, p.copy().bytes)
		}
	}
	gaps, err := s.gaps.Rows(ctx)
	if err == nil {
		err = s.measure(ctx, adding, gaps)
	}
	if err != nil {
		return err
	}
	var parcels []*parcel
	for who, l := range lifecycles {
		gap := gaps[duty.GapKey(who)]
		if len(copies[who])+len(lost) > 0 || gap.Untold > 0 {
			parcels = append(parcels, &parcel{to: l, pile: s.budget.pileOf(s.Space.Subject("dlv", who.Tokens())), stored: gap, gap: gap})
		}
	}
	// Those who keep up come first.
	slices.SortFunc(parcels, func(a, b *parcel) int {
		return cmp.Or(cmp.Compare(a.pile.count(), b.pile.count()), cmp.Compare(a.to.ID, b.to.ID))
	})
	for _, p := range parcels {
		s.budget.pack(p, copies[p.to.Caller], lost)
	}
	return store.Each(ctx, parcels, s.deliver)
}

func (p *post) copy() copyOf { return copyOf{p.sender, int64(len(p.Data)) + copyBytes} }

// pack chooses what a member gets. Once a sender has had no room, the member gets nothing of it until it has read a quarter of what waited. So
// a slow reader does not get a notice for each acknowledgement.
func (b *budget) pack(p *parcel, posts []*post, lost []hole) {
	for _, h := range lost {
		if count, channel := p.to.missedIn(h); count > 0 {
			p.miss(count, h.last, channel)
		}
	}
	notice := copyOf{bytes: 2 * copyBytes}
	hasRead := p.gap.Senders == "" || p.pile.count() <= p.gap.Waiting*3/4
	if p.gap.Untold > 0 && hasRead && b.fits(p.pile, notice) {
		b.add(p.pile, notice)
		p.notice = p.gap
		p.gap.Untold, p.gap.Senders, p.gap.Waiting = 0, "", 0
	}
	for _, next := range posts {
		shut := slices.Contains(strings.Fields(p.gap.Senders), next.sender)
		if !shut && b.fits(p.pile, next.copy()) {
			b.add(p.pile, next.copy())
			p.posts = append(p.posts, next)
			continue
		}
		p.miss(1, next.Seq, next.channel)
		if !shut && len(p.gap.Senders) < maxSendersBytes {
			p.gap.Senders = strings.TrimSpace(p.gap.Senders + " " + next.sender)
			p.gap.Waiting = p.pile.count()
		}
	}
}

// deliver stores a parcel. What the broker refuses at its own bound becomes a part of the gap.
func (s *service) deliver(ctx context.Context, p *parcel) (err error) {
	if p.notice.Untold > 0 {
		if err = s.tell(ctx, p.to, p.notice); err != nil {
			p.gap.Untold += p.notice.Untold
		}
	}
	for _, next := range p.posts {
		if err == nil {
			err = s.put(ctx, p.to.Caller, next.Stored, next.live)
		}
		if err != nil {
			p.miss(1, next.Seq, next.channel)
		}
	}
	if err != nil && !atBound(err) {
		return err
	} else if p.gap == p.stored {
		return nil
	}
	s.Count("fanout", "gap")
	data, _ := ep.Marshal(p.gap) // cannot fail: numbers and validated names
	_, err = s.gaps.Store.Append(ctx, duty.GapKey(p.to.Caller), data, nil)
	return err
}

func (s *service) gapOf(ctx context.Context, who ep.Caller) (gap duty.Gap, err error) {
	_, err = duty.Read(ctx, s.gaps.Store, duty.GapKey(who), &gap)
	return gap, err
}

// atBound reports whether a stream has refused a message for its own max_bytes.
func atBound(err error) bool {
	return store.CodeOf(err) != 0 && strings.Contains(err.Error(), "maximum bytes exceeded")
}

// missedIn returns how many posts of a hole the lifecycle may have missed, and a channel that it would have got them from.
func (l *lifecycle) missedIn(h hole) (count uint64, channel string) {
	for _, m := range l.Memberships.Memberships {
		after, last := max(h.after, m.JoinCursor), min(h.last, *cmp.Or(m.LeaveCursor, &h.last))
		if last > after && last-after > count && l.acl.MayRead(m.Channel) {
			count, channel = last-after, concrete(m.Channel)
		}
	}
	return count, channel
}

// concrete returns a channel that a pattern covers.
func concrete(pattern string) string {
	return strings.NewReplacer("*", "notice", ">", "notice").Replace(pattern)
}

// tell stores the notice of a gap. It has the form of a post by the services, so that every client shows it.
func (s *service) tell(ctx context.Context, l *lifecycle, gap duty.Gap) error {
	who := l.Caller
	if !l.acl.MayRead(gap.Channel) && len(l.acl.AllowSubscribe) > 0 { // its grants have changed, and a client would discard the notice
		gap.Channel = concrete(l.acl.AllowSubscribe[0])
	}
	text := fmt.Sprintf("Gap: you have missed up to %s, because the space could not keep more for you. The history of your channels may "+
		"still have them.", textfmt.Count(int(gap.Untold), "channel message"))
	if gap.Senders != "" {
		text += " It had no room for those of " + textfmt.Some(slice.Map(strings.Fields(gap.Senders), wire.ShortID), 5) + "."
	}
	notice := wire.CotalMessage{ID: "gap-" + strconv.FormatUint(gap.Last, 10), TS: float64(s.Now().UnixMilli()), Space: string(s.Space),
		From: wire.EndpointRef{ID: s.Self.ID, Name: s.Self.Principal().Actor}, Channel: gap.Channel,
		Mentions: []string{strings.ToLower(who.Principal().Actor)}, Parts: []wire.Part{wire.TextPart(text)}}
	data, _ := ep.Marshal(notice) // cannot fail: validated names
	return s.store(ctx, who, ep.Stored{Subject: s.Space.Subject("chat", s.Self.ID, gap.Channel), Seq: gap.Last, Data: data}, notice.ID, nats.Header{})
}

// sendNotices tells the members that have room again of their gaps, without waiting for the next post.
func (s *service) sendNotices(ctx context.Context) error {
	s.copying.Lock()
	defer s.copying.Unlock()
	gaps, err := s.gaps.Rows(ctx)
	if err != nil || !anyUntold(gaps) {
		return err
	}
	lifecycles, err := s.lifecycles(ctx)
	if err != nil {
		return err
	}
	return s.deliverAll(ctx, lifecycles, nil, nil)
}
