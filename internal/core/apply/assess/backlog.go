package assess

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/audit/travel"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/provision/jsplan"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// delivery is the way from a stream through one consumer to its readers, before and after a change.
type delivery struct {
	name     string
	consumer *Consumer // nil if it does not exist
	was, is  []Line
	step     *jsplan.Durable // nil if the run leaves the consumer alone
	beside   string          // what else in the change decides how much it loses
	group    string          // without a line, the name under which a plan sums it up with others
}

// backlog compares the deliveries of one stream. A message that waits on a lost one is stranded, unless a gained one takes it over. One
// that was processed is repeated if a gained one has it too.
type backlog struct {
	contents
	change                *Change
	before, after         []Line
	added                 []Line                          // those of after whose name before lacks
	made                  map[string]*Consumer            // each consumer by its name, and one of each line by the line's name
	rewound               []subject.Pattern               // the filters of the consumers that go back to the oldest message
	usedBefore, usedAfter map[string]bool                 // the names of the consumers that listed users have
	holders               map[string]map[string]*Consumer // see ofHolder
	found                 findings
}

func newBacklog(c *Change, s contents) *backlog {
	b := &backlog{contents: s, change: c, before: c.Old.Lines(s.Place), after: c.Next.Lines(s.Place), made: map[string]*Consumer{}}
	b.holders = map[string]map[string]*Consumer{}
	known := byName(b.before)
	b.added = slice.Filter(b.after, func(l Line) bool { return known[l.Name] == nil })
	b.usedBefore = c.Old.usedBy(b.before)
	b.usedAfter = c.Next.usedBy(b.after)
	return b
}

// items has only bounds if the stream shrinks in the same run.
func (b *backlog) items(shrinks bool) []apply.Item {
	deliveries := b.deliveries()
	for _, d := range deliveries {
		if d.step != nil && d.step.Rewinds {
			b.rewound = append(b.rewound, d.step.Declared.Filters()...)
		}
	}
	readers := fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, Reach(b.after))))
	for _, d := range deliveries {
		d.beside = readers
		b.lost(d)
		b.gained(d)
	}
	for i := range b.found {
		b.found[i].amount.Bound = b.found[i].amount.Bound || shrinks
	}
	return b.found.items(b.Label)
}

// deliveries returns one for each consumer, and for each name in a line that no consumer is known to have.
func (b *backlog) deliveries() (all []delivery) {
	steps := b.Steps
	if b.change.Moment == Done {
		steps = nil
	}
	consumers := b.Consumers
	for _, step := range sorted.Values(steps) {
		if !b.ConsumersKnown && step.Actual != nil {
			consumers = append(slices.Clip(consumers), Consumer{ConsumerInfo: step.Actual, Ours: true})
		}
	}
	for _, c := range consumers {
		d := delivery{name: c.Name, consumer: &c, was: naming(b.before, c.Name), is: naming(b.after, c.Name), step: steps[c.Name]}
		if losesHolders(d.was, d.is) {
			d.is = nil
		}
		b.made[c.Name] = cmp.Or(b.made[c.Name], d.consumer)
		for _, line := range slices.Concat(d.was, d.is) {
			b.made[line.Name] = cmp.Or(b.made[line.Name], d.consumer)
		}
		all = append(all, d)
	}
	if !b.ConsumersKnown || b.change.Moment == Done {
		return all
	}
	for _, d := range ofLines(b.before, b.after) {
		if b.made[d.name] == nil {
			d.step = steps[d.name]
			all = append(all, d)
		}
	}
	return all
}

// ofLines returns a delivery for each name in the lines of two versions.
func ofLines(before, after []Line) (all []delivery) {
	was := byName(before)
	is := byName(after)
	for _, name := range sorted.Set(sorted.Keys(was), sorted.Keys(is)) {
		d := delivery{name: name, was: was[name], is: is[name]}
		if losesHolders(d.was, d.is) {
			d.is = nil
		}
		all = append(all, d)
	}
	return all
}

// losesHolders reports whether some holders lose the row for their own consumers. The rows of other profiles do not read those for them.
func losesHolders(was, is []Line) bool {
	return slices.ContainsFunc(was, func(old Line) bool {
		return old.ofHolders() && strings.Contains(old.Name, "{") && !slices.ContainsFunc(is, func(l Line) bool { return l.serves(old) })
	})
}

// ends reports whether a delivery loses its readers.
func (c *Change) ends(stream travel.Place, d delivery) bool {
	return len(d.was) > 0 && len(d.is) == 0 && !c.keepReading(stream, d.was)
}

// clientDecides reports whether a delivery gets other subjects, and the consumer's client has to set them.
func (c *Change) clientDecides(d delivery) bool {
	ofClient := c.Next.Policy && len(d.is) > 0 && !d.is[0].Standing && d.step == nil
	return ofClient && c.Edited && c.Moment != Done && !slices.Equal(Reach(d.was), Reach(d.is))
}

// uncounted is about the deliveries that change where their backlog could not be seen.
func (c *Change) uncounted() (items []apply.Item) {
	seen := slice.Group(c.Stores, func(s *Store) travel.Place { return s.Place })
	places := c.Old.Places()
	for _, declared := range c.Old.Shape.Streams {
		at := places[declared.ID]
		remote := c.Old.Shape.Remote(declared) // no run can see it
		if !remote && c.knowsBacklog(at.Account, cmp.Or(seen[at]...)) {
			continue
		}
		var found findings
		for _, d := range ofLines(c.Old.Lines(at), c.Next.Lines(at)) {
			deletes := len(d.was) > 0 && c.clientDecides(d) && c.mayDelete(d, at, cmp.Or(seen[at]...))
			if c.ends(at, d) || deletes {
				found.say(d, c.unknown(remote), "messages may wait for it and lose their reader: "+c.whyUnknown())
			}
		}
		items = append(items, found.items(c.Old.Shape.Label(declared.Account, at.Stream))...)
	}
	return items
}

// mayDelete reports whether the new filters of a delivery can make its stream drop messages. seen may be nil.
func (c *Change) mayDelete(d delivery, at travel.Place, seen *Store) bool {
	drops := func(retention any) bool {
		return retention == interest && resources.Uncovered(Reach(d.was), Reach(d.is)) != "" ||
			retention == workQueue && resources.Uncovered(Reach(d.is), Reach(d.was)) != ""
	}
	if seen != nil && seen.Actual != nil {
		return drops(seen.retention())
	}
	return slices.ContainsFunc([]*Version{c.Old, c.Next}, func(v *Version) bool {
		declared := v.Shape.Declares(at.Stream)
		return declared == nil || v.Resources[declared.ID].Unmanaged || drops(declared.Config["retention"])
	})
}

// knowsBacklog takes a store of the snapshot, or nil for one that it lacks.
func (s Snapshot) knowsBacklog(account string, store *Store) bool {
	return slices.Contains(s.Listed, account) && (store == nil || store.ConsumersKnown || store.Messages == 0)
}

// unknown is the effect of what may be a harm.
func (s Snapshot) unknown(excused bool) apply.Effect { return harmIf(!s.Offline && !excused) }

func (s Snapshot) whyUnknown() string {
	if s.Offline {
		return "without a server, nobody counts them"
	}
	return "they could not be counted"
}
