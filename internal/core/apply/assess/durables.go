package assess

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/audit/travel"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/provision/jsplan"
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

// inPlaceOf returns the durables that a contract declares in place of one on the server. One that it does not declare any more may be
// the forerunner of any newcomer.
func (b *backlog) inPlaceOf(c *Consumer) []gain {
	next := b.change.Next
	if !b.change.Edited || next.Policy {
		return nil
	}
	var heirs []Line
	for _, was := range naming(b.change.Old.durables()[b.Place], c.Name) {
		renamed := func(is Line) bool { return is.id == was.id && !is.Names(c.Name) }
		heirs = append(heirs, slice.Filter(next.durables()[b.Place], renamed)...)
	}
	if c.Config["durable_name"] != nil && len(next.recognize(b.Place, c.Name)) == 0 {
		heirs = append(heirs, b.change.newcomers(b.Place)...)
	}
	return slice.Map(heirs, func(line Line) gain { return b.newGain(line, b.made[line.Name]) })
}

// forHolder returns the gain of a line for the holder of a delivery, who may have its consumer already.
func (b *backlog) forHolder(g gain, d delivery) gain {
	if !g.ofHolders() || g.how == stays || g.on != b {
		return g
	}
	return b.newGain(g.Line, b.ofHolder(d.consumer.ConsumerInfo, g.Line))
}

// ofHolder returns the consumer that the holder of c has by a new line, or nil.
func (b *backlog) ofHolder(c *jsplan.ConsumerInfo, heir Line) *Consumer {
	if b.holders[heir.Name] == nil {
		b.holders[heir.Name] = map[string]*Consumer{}
		for _, other := range slice.Filter(b.Consumers, func(other Consumer) bool { return heir.Names(other.Name) }) {
			b.holders[heir.Name][b.holder(b.change.Next, other.Name)] = &other
		}
	}
	holder := b.holder(b.change.Old, c.Name)
	if made := b.holders[heir.Name][holder]; holder != "" && made != nil && made.Name != c.Name {
		return made
	}
	return nil
}

// holder returns the parameters in the name of a consumer, or "" if the version does not declare it.
func (b *backlog) holder(v *Version, name string) string {
	params := func(c resources.Consumer) string { return fmt.Sprint(c.Params) }
	return strings.Join(sorted.Set(slice.Map(v.recognize(b.Place, name), params)), " ")
}

// holderHasTwin reports whether the holder of a consumer that loses its line has one of a new line, which waits for the same messages.
func (b *backlog) holderHasTwin(d delivery, heirs []gain) bool {
	c := d.consumer
	return len(d.is) == 0 && slices.ContainsFunc(heirs, func(g gain) bool {
		twin := b.forHolder(g, d).consumer
		level := g.ofHolders() && g.how != stays && g.on == b && twin != nil && twin.Pending == c.Pending && twin.Unacked+c.Unacked == 0
		return level && slices.Equal(twin.Config.Filters(), c.Config.Filters())
	})
}
