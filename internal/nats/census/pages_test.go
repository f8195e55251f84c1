package census

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/seeded"
)

// liveList is the connections of one server. As there, each page is cut from the sorted list of that moment.
type liveList struct {
	open    []uint64
	lasting []uint64 // open since the first request
	late    []uint64 // CIDs that are given out, but not listed until their login ends
	last    uint64
}

// newLiveList has n connections, each after one that is still logging in.
func newLiveList(n int) *liveList {
	l := &liveList{}
	l.add(n)
	l.lasting = slices.Clone(l.open)
	return l
}

func (l *liveList) add(n int) {
	for range n {
		l.last += 2
		l.late = append(l.late, l.last-1)
		l.open = append(l.open, l.last)
	}
}

func (l *liveList) remove(from, to int) {
	l.open = slices.Delete(l.open, from, to)
	l.lasting = slices.DeleteFunc(l.lasting, func(cid uint64) bool {
		_, open := slices.BinarySearch(l.open, cid)
		return !open
	})
}

func (l *liveList) admit(from, to int) {
	l.open = sorted.Set(l.open, l.late[from:to])
	l.late = slices.Delete(l.late, from, to)
}

func (l *liveList) page(server string, offset, size int) []Connection {
	cids := l.open[min(offset, len(l.open)):min(offset+size, len(l.open))]
	return slice.Map(cids, func(cid uint64) Connection { return Connection{Server: server, CID: cid} })
}

func (l *liveList) change(t *rapid.T, size int) {
	span := func(n int) (from, to int) {
		from = rapid.IntRange(0, n).Draw(t, "from")
		return from, min(n, from+rapid.IntRange(0, 3*size).Draw(t, "length"))
	}
	for _, kind := range rapid.SliceOfN(rapid.SampledFrom([]string{"close", "open", "admit"}), 0, 3).Draw(t, "changes") {
		switch kind {
		case "close":
			l.remove(span(len(l.open)))
		case "open":
			l.add(rapid.IntRange(0, 2*size).Draw(t, "opened"))
		case "admit":
			l.admit(span(len(l.late)))
		}
	}
}

func TestDrawnPagesLoseNothing(t *testing.T) {
	t.Parallel()
	seeded.Check(t, func(t *rapid.T) {
		size := rapid.SampledFrom([]int{8, 16, PageSize}).Draw(t, "size")
		lists := map[string]*liveList{}
		for i := range rapid.IntRange(1, 3).Draw(t, "servers") {
			pages := rapid.IntRange(0, 8).Draw(t, "pages")
			lists[fmt.Sprint("n", i)] = newLiveList(pages*size + rapid.IntRange(0, size).Draw(t, "rest"))
		}
		restless := rapid.IntRange(0, 20).Draw(t, "requests after which the lists change")
		everyoneAnswers := rapid.Bool().Draw(t, "servers answer although they are not awaited")
		requests := 0
		all, err := ReadPages(size, func(offset int, awaited []string) (map[string][]Connection, error) {
			requests++
			if requests > 100*len(lists) {
				t.Fatalf("got %d requests", requests)
			}
			pages := map[string][]Connection{}
			for _, id := range sorted.Keys(lists) {
				if awaited == nil || everyoneAnswers || slices.Contains(awaited, id) {
					pages[id] = lists[id].page(id, offset, size)
				}
				if requests <= restless {
					lists[id].change(t, size)
				}
			}
			return pages, nil
		})
		if err != nil {
			t.Fatalf("got %v, although the lists come to rest", err)
		}
		got := slice.Group(all, func(c Connection) string { return c.Server })
		for _, id := range sorted.Keys(lists) {
			cids := slice.Map(got[id], func(c Connection) uint64 { return c.CID })
			if !slices.Equal(cids, sorted.Set(cids)) {
				t.Fatalf("%s: got %v, want each once and in order", id, cids)
			}
			if lost := slice.Filter(lists[id].lasting, func(cid uint64) bool { return !slices.Contains(cids, cid) }); len(lost) > 0 {
				t.Fatalf("%s: lost %v", id, lost)
			}
		}
	})
}

func TestRequestsForPages(t *testing.T) {
	t.Parallel()
	closing := func(n int) func(*liveList, int) {
		return func(l *liveList, request int) {
			if request == 1 {
				l.remove(0, n)
			}
		}
	}
	for name, c := range map[string]struct {
		connections int
		change      func(l *liveList, request int)
		want        []int
	}{
		"none":                    {0, closing(0), []int{0}},
		"almost a page":           {63, closing(0), []int{0}},
		"a full page":             {64, closing(0), []int{0, 56}},
		"three pages":             {130, closing(0), []int{0, 56, 112}},
		"fewer than the overlap":  {130, closing(7), []int{0, 56, 112}},
		"as many as the overlap":  {130, closing(8), []int{0, 56, 0, 112}},
		"the second page is gone": {100, closing(60), []int{0, 56, 0}},
	} {
		l := newLiveList(c.connections)
		var offsets []int
		_, err := ReadPages(PageSize, func(offset int, _ []string) (map[string][]Connection, error) {
			offsets = append(offsets, offset)
			page := l.page("n", offset, PageSize)
			c.change(l, len(offsets))
			return map[string][]Connection{"n": page}, nil
		})
		wantEqual(t, name, c.want, offsets)
		wantEqual(t, name, nil, err)
	}
}

// After each page, all connections close and as many open.
func TestEndlessChurnIsAnError(t *testing.T) {
	t.Parallel()
	l := newLiveList(3 * PageSize)
	requests := 0
	all, err := ReadPages(PageSize, func(offset int, _ []string) (map[string][]Connection, error) {
		requests++
		if requests > 3*mostSetbacks {
			t.Fatalf("got %d requests", requests)
		}
		page := l.page("n", offset, PageSize)
		l.remove(0, len(l.open))
		l.add(3 * PageSize)
		return map[string][]Connection{"n": page}, nil
	})
	if !errors.Is(err, ErrChurn) || len(all) == 0 {
		t.Errorf("got %d connections and %v, want some and %v", len(all), err, ErrChurn)
	}
}

func TestPagesBeforeAnErrorAreKept(t *testing.T) {
	t.Parallel()
	l := newLiveList(3 * PageSize)
	silent := errors.New("silent")
	all, err := ReadPages(PageSize, func(offset int, _ []string) (map[string][]Connection, error) {
		if offset > 0 {
			return nil, silent
		}
		return map[string][]Connection{"n": l.page("n", offset, PageSize)}, nil
	})
	if !errors.Is(err, silent) || len(all) != PageSize {
		t.Errorf("got %d connections and %v, want %d and %v", len(all), err, PageSize, silent)
	}
}
