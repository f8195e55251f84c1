package target

import (
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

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
func (b backlog) stored(filters, others []subject.Pattern) (n provision.Amount) {
	if b.store.Messages == 0 || resources.Uncovered(filters, others) == "" {
		return n
	}
	if b.subjects() == nil {
		return provision.Amount{N: b.store.Messages, Bound: true}
	}
	for _, h := range b.subjects().Overlapping(filters...) {
		if !subject.AnyOverlap([]subject.Pattern{h.subject}, others) {
			n.N += h.messages
		}
	}
	return n
}

// families returns few patterns that match all the messages that stored counts, and nothing that the others match.
func (b backlog) families(filters, others []subject.Pattern) []subject.Pattern {
	if b.subjects() == nil {
		return filters
	}
	found := map[subject.Pattern]bool{}
	for _, h := range b.subjects().Overlapping(filters...) {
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
func (b backlog) unread(c *provision.ConsumerInfo, others []subject.Pattern) provision.Amount {
	waiting, filters := c.Waiting(b.store), c.Config.Filters()
	if waiting == 0 || !subject.AnyOverlap(filters, others) {
		return provision.Amount{N: waiting, Bound: waiting > c.Pending+c.Unacked}
	}
	n := b.stored(filters, others)
	return provision.Amount{N: min(n.N, waiting), Bound: n.Bound || b.stored(filters, nil).N > waiting}
}
