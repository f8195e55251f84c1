package assess

import (
	"maps"
	"math"
	"slices"
	"strings"
	"sync"

	"github.com/dustin/go-humanize"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/provision/jsplan"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Amount is a number of messages, or its upper bound.
type Amount struct {
	N     uint64
	Bound bool
}

// Of formats the amount with a noun: "up to 1,204 messages".
func (a Amount) Of(noun string) string {
	text := humanize.Comma(int64(min(a.N, math.MaxInt64))) + " " + noun
	if a.N != 1 {
		text += "s"
	}
	if a.Bound {
		return "up to " + text
	}
	return text
}

// contents counts the messages of a store.
type contents struct {
	*Store
	*inquiry
	subjects func() *subject.Table[held] // nil if they are not known
}

func newContents(s *Store, asked *inquiry) contents {
	subjects := func() *subject.Table[held] { return tableOf(asked.ask(Question{Place: s.Place, About: Counts}).Counts) }
	return contents{s, asked, sync.OnceValue(subjects)}
}

// held is the number of stored messages of one subject.
type held struct {
	subject  subject.Pattern
	messages uint64
}

func tableOf(counts map[subject.Pattern]uint64) *subject.Table[held] {
	if counts == nil {
		return nil
	}
	table := &subject.Table[held]{}
	for name, n := range counts {
		table.Add(held{name, n}, name)
	}
	return table
}

// stored counts the messages that match some filters and none of the others.
func (s contents) stored(filters, others []subject.Pattern) (n Amount) {
	if s.Messages == 0 || resources.Uncovered(filters, others) == "" {
		return n
	}
	if s.subjects() == nil {
		if s.ask(Question{Place: s.Place, About: Holds, Subjects: spaced(s.families(filters, others)), Except: spaced(others)}).None {
			return n
		}
		return Amount{N: s.Messages, Bound: true}
	}
	for _, h := range s.subjects().Overlapping(filters...) {
		if !subject.AnyOverlap([]subject.Pattern{h.subject}, others) {
			n.N += h.messages
		}
	}
	return n
}

// families returns few patterns that match all the messages that stored counts, and nothing that the others match.
func (s contents) families(filters, others []subject.Pattern) []subject.Pattern {
	if s.subjects() == nil {
		return slice.Filter(filters, func(p subject.Pattern) bool { return !subject.CoveredBy(p, others) })
	}
	found := map[subject.Pattern]bool{}
	for _, h := range s.subjects().Overlapping(filters...) {
		if subject.CoveredBy(h.subject, others) {
			continue
		}
		family := h.subject
		for tokens := family.Tokens(); len(tokens) > 1; tokens = tokens[:len(tokens)-1] {
			wider := subject.Pattern(strings.Join(tokens[:len(tokens)-1], ".") + ".>")
			if subject.CoveredBy(wider, filters) && !subject.AnyOverlap([]subject.Pattern{wider}, others) {
				family = wider
			}
		}
		found[family] = true
	}
	return slices.Sorted(maps.Keys(found))
}

// unread counts the messages that wait for a consumer, and that none of some filters selects.
func (s contents) unread(c *jsplan.ConsumerInfo, others []subject.Pattern) Amount {
	waiting := c.Waiting(s.Store.Store)
	filters := c.Config.Filters()
	if waiting == 0 || !subject.AnyOverlap(filters, others) {
		return Amount{N: waiting, Bound: waiting > c.Pending+c.Unacked}
	}
	n := s.stored(filters, others)
	return Amount{N: min(n.N, waiting), Bound: n.Bound || s.stored(filters, nil).N > waiting}
}

// mayWait is false if it is known that no message waits for a consumer, apart from those that some filters select.
func (s contents) mayWait(c *jsplan.ConsumerInfo, others []subject.Pattern) bool {
	return !s.ask(Question{Place: s.Place, About: HoldsAfter, After: c.AckFloor.Seq, Subjects: spaced(s.families(c.Config.Filters(), others))}).None
}

func spaced(patterns []subject.Pattern) string {
	return strings.Join(slice.Map(patterns, func(p subject.Pattern) string { return string(p) }), " ")
}
