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

func (a Amount) plus(other Amount) Amount {
	return Amount{N: a.N + other.N, Bound: a.Bound && a.N > 0 || other.Bound && other.N > 0}
}

// portion is some of the messages of a stream: those on some subjects, in a range of sequences.
type portion struct {
	subjects, except []subject.Pattern
	after, through   uint64
}

// unbounded is the sequence through which a portion has all later messages.
const unbounded = math.MaxUint64

func (p portion) isEmpty() bool {
	return p.after >= p.through || resources.Uncovered(p.subjects, p.except) == ""
}

// contents counts the messages of a store.
type contents struct {
	*Store
	*inquiry
	subjects func() *subject.Table[held] // nil if they are not known
	tallies  map[[2]string]*tally        // by their filters and the others

	// wasCopied means that a source or mirror reads it before the run. A work queue then keeps a processed job until the copy has
	// acknowledged it too, which under steady traffic takes long.
	wasCopied bool
}

func newContents(s *Store, asked *inquiry) contents {
	subjects := func() *subject.Table[held] { return tableOf(asked.ask(Question{Place: s.Place, About: Counts}).Counts) }
	return contents{Store: s, inquiry: asked, subjects: sync.OnceValue(subjects), tallies: map[[2]string]*tally{}}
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
	return Amount{N: s.tally(filters, others).messages}
}

// tally is what the stored subjects say about some filters. Many consumers have the same, so it is made once.
type tally struct {
	messages uint64
	families func() []subject.Pattern
}

func (s contents) tally(filters, others []subject.Pattern) *tally {
	key := [2]string{spaced(filters), spaced(others)}
	if s.tallies[key] != nil {
		return s.tallies[key]
	}
	matching := s.subjects().Overlapping(filters...)
	t := &tally{families: sync.OnceValue(func() []subject.Pattern { return familiesOf(matching, filters, others) })}
	for _, h := range matching {
		if !subject.AnyOverlap([]subject.Pattern{h.subject}, others) {
			t.messages += h.messages
		}
	}
	s.tallies[key] = t
	return t
}

// families returns few patterns that match all the messages that stored counts, and nothing that the others match.
func (s contents) families(filters, others []subject.Pattern) []subject.Pattern {
	if s.subjects() == nil {
		return slice.Filter(filters, func(p subject.Pattern) bool { return !subject.CoveredBy(p, others) })
	}
	return slices.Clip(s.tally(filters, others).families())
}

func familiesOf(stored []held, filters, others []subject.Pattern) []subject.Pattern {
	found := map[subject.Pattern]bool{}
	for _, h := range stored {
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

// count counts a portion. A server counts only by subject, so for a part of the stream it is asked just whether there is any message.
func (s contents) count(p portion) Amount {
	if p.isEmpty() || p.after >= s.Last || p.through < s.First {
		return Amount{}
	}
	n := s.stored(p.subjects, p.except)
	if n.N == 0 || p.after < s.First && p.through >= s.Last {
		return n
	}
	next := s.ask(Question{Place: s.Place, About: FirstAfter, After: p.after, Subjects: spaced(s.families(p.subjects, p.except))})
	if next.None || next.First > p.through {
		return Amount{}
	}
	first := max(p.after+1, s.First, next.First)
	return Amount{N: min(n.N, min(p.through, s.Last)-first+1), Bound: true}
}

// unread counts the messages that wait for a consumer, and that none of some filters selects.
func (s contents) unread(c *jsplan.ConsumerInfo, others []subject.Pattern) Amount {
	waiting := c.Waiting(s.Store.Store)
	filters := c.Config.Filters()
	if waiting == 0 || !subject.AnyOverlap(filters, others) {
		return Amount{N: waiting, Bound: waiting > c.Pending+c.Unacked || s.mayOvercount()}
	}
	n := s.stored(filters, others)
	if n.N == 0 || !n.Bound && s.stored(filters, nil).N <= waiting {
		return n
	}
	after := c.AckFloor.Seq
	if waiting > c.Pending+c.Unacked { // it may have given up on earlier ones
		after = 0
	}
	return Amount{N: min(waiting, s.count(portion{filters, others, after, unbounded}).N), Bound: true}
}

// mayOvercount reports whether a rollup may have deleted messages. A server can go on counting those as waiting for a consumer.
func (s contents) mayOvercount() bool { return s.Actual[rollups] == true && s.Messages < s.Last }

// processed counts the stored messages of a portion that a consumer may have processed.
func (s contents) processed(c *jsplan.ConsumerInfo, p portion) Amount {
	own := s.stored(c.Config.Filters(), nil).N
	waiting := c.Pending + c.Unacked
	if s.mayOvercount() {
		waiting = 0
	}
	done := own - min(own, waiting)
	if done == 0 || s.retention() == workQueue && !s.wasCopied {
		return Amount{}
	}
	return Amount{N: min(done, s.count(p).N), Bound: true}
}

func spaced(patterns []subject.Pattern) string {
	return strings.Join(slice.Map(patterns, func(p subject.Pattern) string { return string(p) }), " ")
}
