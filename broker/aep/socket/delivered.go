package socket

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/broker/aep/subscription"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// Limits on the positions that a socket remembers for its closing frame.
const (
	maxDelivered      = subscription.MaxFrom
	maxDeliveredBytes = 64 << 10 // total length of the session names
)

// position is the highest position of a session that was sent to a subscription.
type position struct {
	Sub raw `json:"sub"`
	aep.Position
	noted uint64
}

type positionKey struct {
	subscriber *subscriber
	session    string
}

// delivered keeps the positions of the most recently active sessions.
type delivered struct {
	positions map[positionKey]*position
	clock     uint64
	bytes     int
	truncated bool
}

func (d *delivered) note(s *subscriber, items []subscription.Item) {
	for _, item := range items {
		if item.Event == nil || !item.Event.Sequenced {
			continue
		}
		at := item.Event.Position()
		p := d.positions[positionKey{s, at.Session}]
		if p == nil {
			p = d.add(s, at)
		} else if at.Compare(p.Position) > 0 {
			p.Epoch, p.Seq = at.Epoch, at.Seq
		}
		d.clock++
		p.noted = d.clock
		if len(d.positions) > maxDelivered || d.bytes > maxDeliveredBytes {
			d.truncate()
		}
	}
}

func (d *delivered) add(s *subscriber, at aep.Position) *position {
	if d.positions == nil {
		d.positions = map[positionKey]*position{}
	}
	at.Session = strings.Clone(at.Session) // copy, to avoid retaining the event's other strings
	p := &position{Sub: s.id, Position: at}
	d.positions[positionKey{s, at.Session}], d.bytes = p, d.bytes+len(at.Session)
	return p
}

// truncate drops the oldest positions until a quarter of each limit is free, so that it runs rarely.
func (d *delivered) truncate() {
	d.truncated = true
	byAge := func(a, b positionKey) int { return cmp.Compare(d.positions[a].noted, d.positions[b].noted) }
	for _, key := range slices.SortedFunc(maps.Keys(d.positions), byAge) {
		if len(d.positions) > maxDelivered*3/4 || d.bytes > maxDeliveredBytes*3/4 {
			d.drop(key)
		}
	}
}

func (d *delivered) forget(s *subscriber) {
	for key := range d.positions {
		if key.subscriber == s {
			d.drop(key)
		}
	}
}

func (d *delivered) drop(key positionKey) {
	d.bytes -= len(key.session)
	delete(d.positions, key)
}

func (d *delivered) sorted() []position {
	all := make([]position, 0, len(d.positions))
	for _, p := range d.positions {
		all = append(all, *p)
	}
	slices.SortFunc(all, func(a, b position) int { return cmp.Or(bytes.Compare(a.Sub, b.Sub), cmp.Compare(a.Session, b.Session)) })
	return all
}
