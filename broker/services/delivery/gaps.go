package delivery

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// maxWaiting is how many copies may wait for one member. A principal that only posts never reads its own.
var maxWaiting uint64 = 100_000

// copyBytes is about what a stored copy takes besides its payload.
const copyBytes = 400

// budget says how many more copies each member may get.
type budget struct {
	gaps    map[string]duty.Gap
	waiting map[string]uint64 // by subject; nil if there is room for everybody
	share   uint64            // how many may wait for one member
}

// measure reads how full DLV is before some copies are stored. If its space has bounded it, the first half goes to whoever needs it, and the
// second is shared out equally. So members that are away cannot take the room of the others.
func (s *service) measure(ctx context.Context, copies map[ep.Caller][]*post) (b budget, err error) {
	if b.gaps, err = s.gaps.Rows(ctx); err != nil {
		return b, err
	}
	var info nats.StreamInfo
	request := &nats.Msg{Subject: "$JS.API.STREAM.INFO." + s.Space.Stream("DLV")}
	if err := store.Request(ctx, s.conn, request, &info); err != nil {
		return b, err
	}
	count, bytes := info.State.Msgs, info.State.Bytes
	for _, posts := range copies {
		for _, p := range posts {
			count, bytes = count+1, bytes+uint64(len(p.Data))+copyBytes
		}
	}
	b.share = maxWaiting
	if half := uint64(max(info.Config.MaxBytes, 0)) / 2; half > 0 && bytes > half {
		b.share = min(b.share, max(half/uint64(max(info.State.Consumers, 1))/(bytes/count), 1))
	}
	if count <= b.share {
		return b, nil
	}
	request.Data = []byte(`{"subjects_filter":">"}`)
	err = store.Request(ctx, s.conn, request, &info)
	b.waiting = info.State.Subjects
	return b, err
}

func (s *service) roomFor(b budget, who ep.Caller) uint64 {
	return b.share - min(b.waiting[s.Space.Subject("dlv", who.Tokens())], b.share)
}

// deliver stores a member's copies as far as it has room, and records the others and the lost posts as its gap. An earlier gap is told first.
func (s *service) deliver(ctx context.Context, l *lifecycle, posts []*post, lost []hole, b budget) (err error) {
	stored, room := b.gaps[duty.GapKey(l.Caller)], s.roomFor(b, l.Caller)
	gap := stored
	miss := func(count, last uint64, channel string) {
		if last > stored.Last { // otherwise an earlier attempt has counted them
			gap = duty.Gap{Missed: gap.Missed + count, Untold: gap.Untold + count, Last: max(gap.Last, last), Channel: channel}
		}
	}
	for _, h := range lost {
		if count, channel := l.missedIn(h); count > 0 {
			miss(count, h.last, channel)
		}
	}
	if gap.Untold > 0 && room > b.share/4 { // not at each acknowledgement of a slow reader
		if err = s.tell(ctx, l, gap); err == nil {
			gap.Untold, room = 0, room-1
		}
	}
	for _, p := range posts {
		if err == nil && room > 0 && gap.Untold == 0 {
			if err, room = s.put(ctx, l.Caller, p.Stored, p.live), room-1; err == nil {
				continue
			}
		}
		miss(1, p.Seq, p.channel)
	}
	if err != nil && !atBound(err) {
		return err
	} else if gap == stored {
		return nil
	}
	s.Count("fanout", "gap")
	data, _ := ep.Marshal(gap) // cannot fail: numbers and a validated name
	_, err = s.gaps.Store.Append(ctx, duty.GapKey(l.Caller), data, nil)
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
	if err != nil || !slices.ContainsFunc(slices.Collect(maps.Values(gaps)), func(g duty.Gap) bool { return g.Untold > 0 }) {
		return err
	}
	lifecycles, err := s.lifecycles(ctx)
	if err != nil {
		return err
	}
	b, err := s.measure(ctx, nil)
	if err != nil {
		return err
	}
	return store.Each(ctx, slices.Collect(maps.Values(lifecycles)), func(ctx context.Context, l *lifecycle) error { return s.deliver(ctx, l, nil, nil, b) })
}
