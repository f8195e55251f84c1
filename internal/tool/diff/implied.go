package diff

import (
	"slices"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// A line of a policy can imply a setting of a store, or denies for the readers in other profiles. So removing or narrowing it changes more
// than its own grants. This file finds the changes of that kind that let nobody reach more messages.

// implications has what decides whether an implied setting matters.
type implications struct {
	stated  map[[2]string]bool // by store and key
	written map[string]bool    // the buckets that a profile writes
}

// implicationsOf returns nil unless c is a policy whose lines show all that its users may do.
func implicationsOf(c *contract.Contract) *implications {
	if !c.Policy || len(contract.AsFound(c)) > 0 {
		return nil
	}
	in := &implications{map[[2]string]bool{}, map[string]bool{}}
	for _, s := range c.Statements {
		if s.Key == "rows" {
			return nil
		}
		in.stated[[2]string{s.Name, s.Key}] = true
	}
	for _, row := range c.Rows {
		if row.Short != "" && row.Op.Kind == contract.OpKV && slices.Contains(row.Op.Verbs, "put") {
			in.written[row.Op.Resource] = true
		}
	}
	return in
}

// excuse lets a setting that neither version states turn on: direct gets, since each reader can have the same messages delivered by a
// consumer, and rollups in a bucket that nobody writes.
func (in *implications) excuse(p *party, store *deputy.Store) {
	if in == nil {
		return
	}
	idle := map[string]bool{"allow_direct": true, "allow_rollup_hdrs": store.Bucket && !in.written[store.ID]}
	for _, key := range sorted.Keys(idle) {
		if in.stated[[2]string{store.ID, key}] {
			continue
		}
		if idle[key] {
			p.states = append(p.states, key)
		}
		p.note(fact{kind: "stream", key: key, quiet: true, while: key})
	}
}

// clientConsumers adds the consumers that clients create, so that it is no gain if apply takes that over. Their grants show each change.
func (c placed) clientConsumers(space *grantee.Space) {
	for _, row := range c.Rows {
		op := row.Op
		creates := slices.Contains(op.Verbs, "create") || slices.Contains(op.Verbs, "create-any")
		if row.Short != "consume" || op.Kind != contract.OpConsume || op.Consumer != "" || !creates {
			continue
		}
		p := c.consumer(&contract.Consumer{Name: op.Name, Filter: op.Filter}, c.byID[op.Resource], space)
		for i := range p.facts {
			p.facts[i].quiet = true
		}
	}
}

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
	denies := slice.Filter(was.grants, func(g compile.Grant) bool {
		return g.Deny && g.Row != nil && g.Row.Short != "" && g.Row.Op.Kind == contract.OpConsume
	})
	for resource, denies := range slice.Group(denies, func(g compile.Grant) string { return g.Row.Op.Resource }) {
		store := was.of.stores[resource]
		read := was.readable(store)
		for _, g := range denies {
			id := [2]string{resource, g.Row.Op.Name.Source}
			_, kept := is.of.consumers[id]
			if !kept && selectsOnly(store, was.of.consumers[id].Filters, read) { // the consumer may stay on the server
				requests = append(requests, g.Entry.Pattern)
			}
		}
		if selectsOnly(store, nil, read) { // it is granted only once no consumer of the stream needs protection
			requests = append(requests, is.unnamedCreates(resource)...)
		}
	}
	return requests
}

// readable returns the subjects that the user can get from a store.
func (c compiled) readable(store *deputy.Store) (read []subject.Pattern) {
	may := c.sets[0]
	for g := range may.Allows(subject.Pub) {
		for _, u := range jsmodel.Uses(may, g, jsmodel.Query{Effects: jsmodel.Reads, Stream: store.Stream}) {
			read = append(read, u.Filter)
		}
	}
	for _, d := range c.of.consumers {
		pulls := d.Resource == store.ID && d.Name != "" && may.CanPublish(string(jsmodel.Next.On(store.Stream, d.Name))).Allowed
		if pulls {
			read = append(read, selected(d.Filters)...)
		}
	}
	return read
}

// selectsOnly reports whether all that some filters select from a store is among the readable subjects. No filter selects everything.
func selectsOnly(store *deputy.Store, filters []string, read []subject.Pattern) bool {
	held := store.Captures
	if len(held) == 0 || len(store.Sources) > 0 || store.Config[contract.KeyTransform] != nil {
		held = selected(nil)
	}
	for _, filter := range selected(filters) {
		for _, p := range held {
			if part, ok := subject.Intersect(filter, p); ok && !subject.CoveredBy(part, read) {
				return false
			}
		}
	}
	return true
}

func selected(filters []string) []subject.Pattern {
	if len(filters) == 0 {
		return []subject.Pattern{">"}
	}
	return slice.Map(filters, inventory.Pattern)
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
