package reads

import (
	"cmp"

	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	defaultItems, maxItems = 100, 256
	envelopeBytes          = 512 // of a reply, without its items
	itemBytes              = 192 // of an item, without its subject and data
)

// pager fills a page up to its count of items and to what the broker takes in one message.
type pager struct {
	ep.Page
	limit, room, offset int
}

func newPager(q ep.Query, maxPayload int) pager {
	const maxBytes = 1 << 20
	return pager{ep.Page{Items: []ep.Stored{}}, min(cmp.Or(q.Max, defaultItems), maxItems), min(maxPayload, maxBytes) - envelopeBytes, q.Offset}
}

func (p *pager) full() bool { return len(p.Items) >= p.limit || p.room <= 0 }

// add reports whether the page has taken the item. A first item that is too large is taken in part, and fills the page.
func (p *pager) add(item ep.Stored) bool {
	if p.full() {
		return false
	}
	p.room -= itemBytes + 2*len(item.Subject) // quoted
	if len(item.Data) > p.room || p.offset > 0 {
		if len(p.Items) > 0 {
			p.room = 0
			return false
		}
		rest := item.Data[min(p.offset, len(item.Data)):]
		item.Size, item.Part, item.Data = len(item.Data), rest[:min(len(rest), max(p.room/4*3, 1))], nil // base64
		p.room = 0
	}
	p.Items, p.room = append(p.Items, item), p.room-len(item.Data)
	return true
}

// addValue adds an item that the service has made.
func (p *pager) addValue(subject string, seq uint64, value any) error {
	data, err := ep.Marshal(value)
	if err == nil {
		p.add(ep.Stored{Subject: subject, Seq: seq, Data: data})
	}
	return err
}
