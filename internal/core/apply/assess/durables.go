package assess

import (
	"cmp"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/audit/travel"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// readDurables returns a line without a profile for each durable that a contract declares. No row need read it: it keeps its position
// until one does. The durables of a policy are all in its lines.
func (v *Version) readDurables() map[travel.Place][]Line {
	if v.Policy {
		return nil
	}
	places := v.Places()
	rows := slice.Group(v.sites(), func(s site) string { return s.Op.Consumer })
	all := map[travel.Place][]Line{}
	for _, d := range slice.Filter(sorted.Values(v.Consumers), func(c *contract.Consumer) bool { return !c.Ephemeral }) {
		at := places[d.Resource]
		same := func(c resources.Consumer) bool { return c.ID == d.ID }
		line := Line{Consumer: apply.Consumer{Name: d.Name.Source, Standing: d.Standing}, id: d.ID, start: d.Start}
		line.names = func(name string) bool {
			return slices.ContainsFunc(v.recognize(at, name), same)
		}
		for _, row := range rows[d.ID] { // only a row gives the parameters of a holder their types
			line.Filters = sorted.Set(line.Filters, slice.Map(row.filters(), func(p subject.Pattern) string { return string(p) }))
		}
		if i := slices.IndexFunc(v.Shape.Durables, same); i >= 0 {
			line.Name = v.Shape.Durables[i].Name
			line.Filters = v.Shape.Durables[i].Filters
		}
		all[at] = append(all[at], line)
	}
	return all
}

// newcomers returns the durables of a stream that may get stored messages which no durable of the old version was to get.
func (c *Change) newcomers(stream travel.Place) []Line {
	return slice.Filter(c.Next.durables()[stream], func(is Line) bool {
		return !slices.ContainsFunc(c.Old.durables()[stream], func(was Line) bool {
			sameWork := was.id == is.id && resources.Uncovered(is.Reach(), was.Reach()) == ""
			return was.start == is.start && (sameWork || was.Name == is.Name)
		})
	})
}

// uncountedReplays is about the durables with a new name on streams whose consumers could not be seen.
func (c *Change) uncountedReplays() (items []apply.Item) {
	if c.Next.Policy {
		return nil
	}
	seen := slice.Group(c.Stores, func(s *Store) travel.Place { return s.Place })
	places := c.Next.Places()
	for _, declared := range c.Next.Shape.Streams {
		at := places[declared.ID]
		store := cmp.Or(seen[at]...)
		mayHaveRead := c.Old.Shape.Declares(at.Stream) != nil
		if store != nil {
			mayHaveRead = store.Store.Consumers > 0
		}
		if !mayHaveRead || c.knowsBacklog(at.Account, store) || declared.Config["retention"] == workQueue {
			continue
		}
		var found findings
		known := byName(c.Old.durables()[at])
		for _, line := range c.Next.durables()[at] {
			if known[line.Name] == nil && line.start != contract.StartNew {
				effect := c.unknown(c.Next.Shape.Remote(declared))
				found.say(delivery{name: line.Name}, effect, "may get processed messages again: "+c.whyUnknown())
			}
		}
		items = append(items, found.items(c.Next.Shape.Label(declared.Account, at.Stream))...)
	}
	return items
}
