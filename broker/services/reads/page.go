package reads

import (
	"bytes"
	"encoding/base64"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	envelopeBytes = 512 // allowance for a reply without its items
	itemBytes     = 96  // allowance for an item without its subject, receipt and data
)

// pager fills a page up to the query's item limit and the broker's max_payload.
type pager struct {
	ep.Page
	limit, room, offset int
	cut                 bool // the page's only item is incomplete, and continues in the next part
}

func newPager(q ep.Query, maxPayload int) pager {
	const maxBytes = 1 << 20
	return pager{Page: ep.Page{Items: []ep.Stored{}}, limit: q.Limit(), room: min(maxPayload, maxBytes) - envelopeBytes, offset: q.Offset}
}

func (p *pager) full() bool { return len(p.Items) >= p.limit || p.room <= 0 }

// add appends an item, and reports whether it fitted. If the first item is too large, a part of it fills the page.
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

// addAll adds items, which must be in sequence order. If one does not fit, it sets Next to where the following page begins.
func (p *pager) addAll(items []ep.Stored) {
	for i, item := range items {
		if !p.add(item) {
			p.Next = items[max(i-1, 0)].Seq
			return
		}
	}
}

// addValue encodes value as JSON and adds it as an item.
func (p *pager) addValue(subject string, seq uint64, value any) error {
	data, err := ep.Marshal(value)
	if err == nil {
		p.add(ep.Stored{Subject: subject, Seq: seq, Data: data})
	}
	return err
}

// isJSON reports whether data is valid JSON that is shallow enough for any client library, and so can be embedded in a reply.
func isJSON(data []byte) bool {
	const maxDepth = 100
	if bytes.Count(data, []byte("["))+bytes.Count(data, []byte("{")) <= maxDepth {
		return jsontext.Value(data).IsValid()
	}
	size, err := ep.Measure(data)
	return err == nil && size.Depth <= maxDepth
}
