package reads

import (
	"bytes"
	"encoding/base64"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	envelopeBytes = 512 // of a reply, without its items
	itemBytes     = 96  // of an item, without its subject, receipt and data
)

// pager fills a page up to its count of items and to what the broker takes in one message.
type pager struct {
	ep.Page
	limit, room, offset int
	cut                 bool // the only item goes on in the next part
}

func newPager(q ep.Query, maxPayload int) pager {
	const maxBytes = 1 << 20
	return pager{Page: ep.Page{Items: []ep.Stored{}}, limit: q.Limit(), room: min(maxPayload, maxBytes) - envelopeBytes, offset: q.Offset}
}

func (p *pager) full() bool { return len(p.Items) >= p.limit || p.room <= 0 }

// add reports whether the page has taken the item. A first item that is too large is taken in part, and fills the page.
func (p *pager) add(item ep.Stored) bool {
	if p.full() {
		return false
	}
	subject, err := jsontext.AppendQuote(nil, item.Subject)
	if err != nil { // a publisher can put any bytes into a subject
		item.Subject = ep.Cut(item.Subject, len(item.Subject))
	}
	p.room -= itemBytes + len(subject) + len(item.Receipt)
	size, plain := len(item.Data), len(item.Data) == 0 || isJSON(item.Data)
	if !plain {
		size = base64.StdEncoding.EncodedLen(size)
	}
	switch data := item.Data; {
	case size > p.room && len(p.Items) > 0:
		p.room = 0
		return false
	case size > p.room || p.offset > 0:
		rest := data[min(p.offset, len(data)):]
		item.Size, item.Part, item.Data = len(data), rest[:min(len(rest), max(p.room/4*3, 1))], nil
		p.room, p.cut = 0, len(item.Part) < len(rest)
	case !plain || len(data) == 0:
		item.Size, item.Part, item.Data = len(data), data, nil
	}
	p.Items, p.room = append(p.Items, item), p.room-size
	return true
}

// addAll adds items in the order of their sequences, and says where the next page begins if one is left out.
func (p *pager) addAll(items []ep.Stored) {
	for i, item := range items {
		if !p.add(item) {
			p.Next = items[max(i-1, 0)].Seq
			return
		}
	}
}

// addValue adds an item that the service has made.
func (p *pager) addValue(subject string, seq uint64, value any) error {
	data, err := ep.Marshal(value)
	if err == nil {
		p.add(ep.Stored{Subject: subject, Seq: seq, Data: data})
	}
	return err
}

// isJSON reports whether data can stand in a reply as it is, whatever library reads that.
func isJSON(data []byte) bool {
	const maxDepth = 100
	if bytes.Count(data, []byte("["))+bytes.Count(data, []byte("{")) <= maxDepth {
		return jsontext.Value(data).IsValid()
	}
	size, err := ep.Measure(data)
	return err == nil && size.Depth <= maxDepth
}
