package apply

import (
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/travel"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Rerouting compares where the streams of a policy get their messages from: with the routes that the servers have, and with its own.
type Rerouting struct {
	before, after *travel.Map
	partitioned   []travel.Place // the streams whose changed route has a partition, of which nobody knows what it selects
}

// NewRerouting takes the present configurations of the streams whose routes change.
func NewRerouting(c *contract.Contract, present map[travel.Place]map[string]any) (*Rerouting, error) {
	next, err := storesOf(c)
	if err != nil {
		return nil, err
	}
	r := &Rerouting{after: next.flows}
	old := *c
	old.Resources = maps.Clone(c.Resources)
	for _, s := range sorted.Values(next.byID) {
		config, changes := present[s.place()]
		if !changes {
			continue
		}
		was := *s.Resource
		was.Config = maps.Clone(was.Config)
		old.Resources[s.ID] = &was
		for _, key := range []string{contract.KeyRepublish, contract.KeyTransform} {
			was.Config[key] = config[key]
			_, before := contract.RouteOf(&was, key)
			_, after := contract.RouteOf(s.Resource, key)
			if after != before && strings.Contains(strings.ToLower(after), "{{partition") {
				r.partitioned = append(r.partitioned, s.place())
			}
		}
	}
	all, err := storesOf(&old)
	if err != nil {
		return nil, err
	}
	r.before = all.flows
	return r, nil
}

// Lost describes messages that a stream stores under some filters, and then no longer under those or further ones. It is "" for none.
func (r *Rerouting) Lost(stream travel.Place, filters, further []subject.Pattern) string {
	isOrigin := func(v travel.View) bool { return !v.Passing }
	all := slices.Concat(filters, further)
	next := slice.Group(slice.Filter(r.after.Around(stream, all), isOrigin), func(v travel.View) travel.Place { return v.Place })
	for _, was := range slice.Filter(r.before.Around(stream, filters), isOrigin) {
		published := was.Stream == "" || r.before.Streams[was.Place] != nil && r.before.Streams[was.Place].Unsure && was.Place != stream
		if !published {
			continue
		}
		if witness := onlyThrough(was, next[was.Place]); witness != "" {
			return "messages such as " + witness
		}
	}
	selects := slices.ContainsFunc(r.after.Holds(stream), func(held subject.Pattern) bool { return !subject.CoveredBy(held, all) })
	for _, at := range r.partitioned {
		if selects && next[at] != nil {
			return "the messages that " + at.Stream + " puts into another partition"
		}
	}
	if r.before.Cut || r.after.Cut {
		return "some messages, perhaps: " + travel.WhyCut
	}
	return ""
}

// onlyThrough returns a subject that one view has, and none of the others, or "".
func onlyThrough(one travel.View, others []travel.View) string {
	patterns := func(entries []subject.Entry) []subject.Pattern {
		return slice.Map(entries, func(e subject.Entry) subject.Pattern { return e.Pattern })
	}
	regions := patterns(one.May.Sub.Allow)
	for _, other := range others {
		regions = append(regions, subject.Common(patterns(one.May.Sub.Allow), patterns(other.May.Sub.Deny)...)...)
	}
	for _, region := range regions {
		kept := patterns(one.May.Sub.Deny)
		for _, other := range others {
			if !subject.CoveredBy(region, patterns(other.May.Sub.Deny)) {
				kept = append(kept, patterns(other.May.Sub.Allow)...)
			}
		}
		if witness, lost := subject.WitnessOutside(region, kept); lost {
			return witness
		}
	}
	return ""
}
