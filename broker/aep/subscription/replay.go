package subscription

import (
	"cmp"
	"context"
	"hash/maphash"
	"maps"
	"slices"

	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/wire/aep"
)

const (
	keptBytes  = 4 << 20 // bytes of a session's events kept in memory; the rest is fetched again for delivery
	itemsBytes = 256 << 10
)

// replayItem is one item of a pending replay: an event, or the replay-exhausted notice.
type replayItem struct {
	epoch, seq int64 // a command takes the position of the event before it
	stored     uint64
	id         uint64 // a hash of source and id
	sequenced  bool
	starts     bool // the event is session.started
	wanted     bool
	item       Item // empty if the event is filtered out, or exceeded keptBytes
}

func (h replayItem) position(session string) aep.Position {
	return aep.Position{Session: session, Epoch: h.epoch, Seq: h.seq}
}

// buffer holds the latest events of one owner's session, without duplicates, in the order of (epoch, seq).
type buffer struct {
	session string
	events  []replayItem
	ids     map[uint64]bool
	latest  aep.Position
	dropped *aep.Position // the latest event that no longer fits
	visible bool
}

var idSeed = maphash.MakeSeed()

// collect reads a session from the stream. Parties may have sessions of the same name, and each has its own buffer.
func (s *Subscription) collect(ctx context.Context, r replay) (all []replayItem, _ error) {
	buffers, kept := map[string]*buffer{}, 0
	r.query.UpTo = s.head
	for e, err := range s.log.Scan(ctx, r.query) {
		if err != nil {
			return nil, err
		}
		b := buffers[e.Owner]
		if b == nil {
			b = &buffer{session: e.Session, ids: map[uint64]bool{}, latest: aep.Position{Seq: -1}}
			buffers[e.Owner] = b
		}
		h, fresh := b.place(e)
		if !fresh {
			continue
		}
		b.visible = b.visible || e.For(s.reader, aep.Full) != nil
		if follows(h, r.from) {
			event := s.view(e)
			if h.wanted = event != nil; h.wanted && kept+len(event.Bytes()) <= keptBytes {
				h.item.Event, kept = event, kept+len(event.Bytes())
			}
		}
		if b.events = append(b.events, h); len(b.events) >= s.buffer+s.buffer/8+16 {
			kept -= b.trim(s.buffer)
		}
	}
	for _, owner := range slices.Sorted(maps.Keys(buffers)) {
		b := buffers[owner]
		b.trim(s.buffer)
		if earliest := b.exhausted(r.from, s.log.Evicted()); earliest != nil {
			all = append(all, replayItem{item: Item{Exhausted: earliest}})
		}
		all = append(all, slices.DeleteFunc(b.events, func(h replayItem) bool { return !h.wanted })...)
	}
	return all, nil
}

// place assigns e its position in the buffer. It returns false for a duplicate.
func (b *buffer) place(e *eventlog.Entry) (replayItem, bool) {
	id := idOf(e)
	if b.ids[id] {
		return replayItem{}, false
	}
	b.ids[id] = true
	at := b.latest
	if e.Sequenced {
		if at = e.Position(); at.Compare(b.latest) > 0 {
			b.latest = at
		}
	}
	return replayItem{epoch: at.Epoch, seq: at.Seq, stored: e.Stored, id: id, sequenced: e.Sequenced, starts: e.Type == "session.started"}, true
}

// follows reports whether a subscriber that resumes at the position from needs the item h. A command right after that position is included.
func follows(h replayItem, from *aep.Position) bool {
	if from == nil {
		return true
	}
	order := h.position(from.Session).Compare(*from)
	return order > 0 || order == 0 && !h.sequenced
}

// trim sorts the events, keeps the last n, and returns the bytes that it has freed.
func (b *buffer) trim(n int) (freed int) {
	slices.SortFunc(b.events, func(x, y replayItem) int {
		return cmp.Or(x.position(b.session).Compare(y.position(b.session)), cmp.Compare(x.stored, y.stored))
	})
	over := max(len(b.events)-n, 0)
	for _, h := range b.events[:over] {
		delete(b.ids, h.id)
		if h.item.Event != nil {
			freed += len(h.item.Event.Bytes())
		}
		if at := h.position(b.session); h.sequenced && (b.dropped == nil || at.Compare(*b.dropped) > 0) {
			b.dropped = &at
		}
	}
	b.events = slices.Delete(b.events, 0, over)
	return freed
}

// exhausted returns the earliest available position if events after from may have been dropped, and nil otherwise. Once the stream has
// evicted anything, a gap before the earliest event counts as a loss, because the two look the same.
func (b *buffer) exhausted(from *aep.Position, evicted bool) *aep.Position {
	if from == nil || !b.visible {
		return nil
	}
	i := slices.IndexFunc(b.events, func(h replayItem) bool { return h.sequenced })
	if i < 0 { // the buffer holds only commands, or nothing
		if b.dropped != nil && b.dropped.Compare(*from) > 0 {
			return &aep.Position{Session: b.session, Epoch: b.dropped.Epoch, Seq: b.dropped.Seq + 1}
		}
		return nil
	}
	earliest := b.events[i].position(b.session)
	lost := b.dropped
	if lost == nil && evicted && !b.events[i].starts {
		lost = &aep.Position{Session: b.session, Epoch: earliest.Epoch, Seq: earliest.Seq - 1}
	}
	if lost == nil || lost.Compare(*from) <= 0 {
		return nil
	}
	return &earliest
}

// nextQueued moves the next batch of the replay from s.queue to s.items.
func (s *Subscription) nextQueued(ctx context.Context) error {
	for bytes := 0; len(s.queue) > 0 && bytes < itemsBytes; s.queue = s.queue[1:] {
		item := s.queue[0].item
		if item == (Item{}) {
			e, err := s.log.Get(ctx, s.queue[0].stored)
			if err != nil {
				return err
			} else if e == nil {
				return eventlog.ErrEvicted
			}
			item.Event = s.view(e)
		}
		if item.Event != nil {
			bytes += len(item.Event.Bytes())
		}
		s.items, s.queue[0] = append(s.items, item), replayItem{}
	}
	if len(s.queue) == 0 {
		s.queue = nil
	}
	return nil
}
