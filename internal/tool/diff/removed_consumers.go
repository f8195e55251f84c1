package diff

import (
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// A policy denies each reader of a stream the named consumers of other profiles. When such a profile goes, so do the denies.

// consumerIndex has the named consumers of a policy, by store and name.
type consumerIndex map[[2]string]apply.Consumer

func consumersOf(c *contract.Contract) consumerIndex {
	index := consumerIndex{}
	if c.Policy {
		for _, d := range apply.Consumers(c) {
			index[[2]string{d.Resource, d.Name}] = d
		}
	}
	return index
}

// freed returns the requests that a reader gets only because consumers are gone from the policy, and that reach no new message.
func freed(was, is compiled) (requests []subject.Pattern) {
	if was.of == nil || is.of == nil {
		return nil
	}
	for _, g := range was.grants {
		if !g.Deny || g.Row == nil || g.Row.Short == "" || g.Row.Op.Kind != contract.OpConsume {
			continue
		}
		op := g.Row.Op
		id := [2]string{op.Resource, op.Name.Source}
		_, kept := is.of.consumers[id]
		store := was.of.stores[op.Resource]
		if !kept && was.reads(store, was.of.consumers[id].Filters) { // the consumer may stay on the server
			requests = append(requests, g.Entry.Pattern)
		}
		if was.reads(store, nil) { // it is granted only once no consumer of the stream needs protection
			requests = append(requests, is.unnamedCreates(op.Resource)...)
		}
	}
	return requests
}

// reads reports whether the user can itself select all messages of some filters from a store. No filter stands for the whole store.
func (c compiled) reads(store *deputy.Store, filters []string) bool {
	var read []subject.Pattern
	may := c.sets[0]
	for g := range may.Allows(subject.Pub) {
		for _, u := range jsmodel.Uses(may, g, jsmodel.Query{Effects: jsmodel.Reads, Stream: store.Stream}) {
			read = append(read, u.Filter)
		}
	}
	wanted := slice.Map(filters, inventory.Pattern)
	if len(wanted) == 0 && len(store.Sources) == 0 {
		wanted = store.Captures
	}
	if len(wanted) == 0 {
		wanted = []subject.Pattern{">"}
	}
	return !slices.ContainsFunc(wanted, func(p subject.Pattern) bool { return !subject.CoveredBy(p, read) })
}

// unnamedCreates returns the create requests without a consumer's name that the policy adds for a reader of a store.
func (c compiled) unnamedCreates(resource string) (requests []subject.Pattern) {
	for _, g := range c.grants {
		if g.Row != nil && g.Row.Short != "" && g.Row.Op.Resource == resource && slices.Equal(g.Row.Op.Verbs, []string{"create-legacy"}) {
			requests = append(requests, g.Entry.Pattern)
		}
	}
	return requests
}

// withoutFreed drops the gains that [freed] explains.
func withoutFreed(gained []Change, was, is compiled) []Change {
	if len(gained) == 0 {
		return nil
	}
	requests := freed(was, is)
	return slices.DeleteFunc(gained, func(c Change) bool { return c.Dir == subject.Pub.String() && subject.CoveredBy(c.Pattern, requests) })
}
