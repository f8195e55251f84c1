package assess

import (
	"cmp"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/audit/travel"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
)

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
