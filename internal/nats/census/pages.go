package census

import (
	"cmp"
	"errors"
	"maps"
	"math"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// A server sorts its connections by CID, and makes each page from its list of that moment. If earlier connections close, a later one moves
// to a page that was already read. So a page proves only that it has all connections between its first and its last CID. A list is
// complete once these ranges overlap from the start to the end.

// PageSize is the usual number of connections on a page. Each carries its whole JWT.
const PageSize = 64

// mostSetbacks limits the pages of one server that bring its list no further.
const mostSetbacks = 256

// ErrChurn means that a list is incomplete, because the pages have kept moving.
var ErrChurn = errors.New("connections close faster than they can be listed")

// Cursor follows the pages of one server's list, and says which to read next. The pages may come in any order.
type Cursor struct {
	Size int // the limit of each request

	covered  uint64     // no connection up to this CID is missing
	ahead    []cidRange // what the pages beyond a gap have covered
	next     int
	setbacks int
}

type cidRange struct {
	first, last uint64
	offset      int // of the page
}

// Stride returns the distance between two pages. They overlap by an eighth, so that a few closed connections cost no further request.
func (c *Cursor) Stride() int { return c.Size - c.Size/8 }

// Done reports whether the pages have every connection that was open during all of them.
func (c *Cursor) Done() bool { return c.covered == math.MaxUint64 }

// Next returns the offset of the page to read.
func (c *Cursor) Next() int { return c.next }

// Add takes the CIDs of the page at an offset, in ascending order.
func (c *Cursor) Add(offset int, cids []uint64) {
	page := cidRange{last: math.MaxUint64, offset: offset}
	if len(cids) >= c.Size {
		page.last = cids[len(cids)-1]
	}
	switch {
	case offset == 0:
	case len(cids) > 0:
		page.first = cids[0]
	default: // the list has become shorter, which says nothing about its end
		page.first = math.MaxUint64
	}
	wanted := offset == c.next
	beyondGap := page.first > c.covered
	if c.extend(page) || !wanted {
		return
	}
	c.setbacks++
	if beyondGap {
		c.next = max(0, offset-c.Stride())
	} else {
		c.next = offset + c.Stride()
	}
}

// extend joins a page with the others, and reports whether more of the list is covered now.
func (c *Cursor) extend(page cidRange) bool {
	was := c.covered
	at, _ := slices.BinarySearchFunc(c.ahead, page, func(a, b cidRange) int { return cmp.Compare(a.first, b.first) })
	c.ahead = slices.Insert(c.ahead, at, page)
	for len(c.ahead) > 0 && c.ahead[0].first <= c.covered {
		if r := c.ahead[0]; r.last > c.covered {
			c.covered = r.last
			c.next = r.offset + c.Stride()
		}
		c.ahead = c.ahead[1:]
	}
	return c.covered > was
}

// ReadPages returns each connection once, sorted by server and CID. None is missing that was open all the time.
//
// ask requests the page at an offset, with the limit size, and returns the pages by server id. It must wait for the servers in awaited,
// which is nil in the first call. A server that gives no page is not asked again. After an error, ReadPages returns what it has.
func ReadPages(size int, ask func(offset int, awaited []string) (map[string][]Connection, error)) (all []Connection, err error) {
	cursors := map[string]*Cursor{}
	found := map[string]map[uint64]Connection{}
	var awaited []string
	for offset := 0; err == nil; {
		var pages map[string][]Connection
		pages, err = ask(offset, awaited)
		for id, page := range pages {
			if cursors[id] == nil {
				cursors[id] = &Cursor{Size: size}
				found[id] = map[uint64]Connection{}
			}
			for _, c := range page {
				found[id][c.CID] = c
			}
			cursors[id].Add(offset, slice.Map(page, func(c Connection) uint64 { return c.CID }))
		}
		awaited = slice.Filter(sorted.Keys(pages), func(id string) bool { return !cursors[id].Done() })
		if len(awaited) == 0 {
			break
		}
		if slices.ContainsFunc(awaited, func(id string) bool { return cursors[id].setbacks > mostSetbacks }) {
			err = cmp.Or(err, ErrChurn)
		}
		offset = slices.Min(slice.Map(awaited, func(id string) int { return cursors[id].Next() }))
	}
	for _, id := range sorted.Keys(found) {
		all = append(all, slices.SortedFunc(maps.Values(found[id]), byCID)...)
	}
	return all, err
}

func byCID(a, b Connection) int { return cmp.Compare(a.CID, b.CID) }
