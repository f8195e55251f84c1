package apply

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/audit/travel"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Rerouting compares where streams get their messages from, before and after a run.
type Rerouting struct {
	before, after *travel.Map
	changed       map[travel.Place]bool // the streams whose routes change
	partitioned   []travel.Place        // those with a new partition, of which nobody knows what it selects
}

// StreamChange has the configurations of a stream before and after a run. Either may be nil.
type StreamChange struct {
	travel.Place
	Before, After map[string]any
}

// NewRerouting takes all streams of a policy's accounts. It returns nil if no route of an existing stream changes.
func NewRerouting(c *contract.Contract, streams []StreamChange) (*Rerouting, error) {
	r := &Rerouting{changed: map[travel.Place]bool{}}
	for _, s := range streams {
		for _, key := range []string{contract.KeyRepublish, contract.KeyTransform} {
			if s.Before == nil || reflect.DeepEqual(jsmodel.Pruned(s.Before[key]), jsmodel.Pruned(s.After[key])) {
				continue
			}
			r.changed[s.Place] = true
			if strings.Contains(strings.ToLower(fmt.Sprint(s.After[key])), "{{partition") {
				r.partitioned = append(r.partitioned, s.Place)
			}
		}
	}
	if len(r.changed) == 0 {
		return nil, nil
	}
	declared, err := declaredStores(c)
	if err != nil {
		return nil, err
	}
	var errBefore, errAfter error
	r.before, errBefore = flowsOf(declared, streams, func(s StreamChange) map[string]any { return s.Before })
	r.after, errAfter = flowsOf(declared, streams, func(s StreamChange) map[string]any { return s.After })
	return r, cmp.Or(errBefore, errAfter)
}

// flowsOf joins the exports of a policy with one configuration of each stream.
func flowsOf(declared *deputy.Stores, streams []StreamChange, config func(StreamChange) map[string]any) (*travel.Map, error) {
	var all []*travel.Stream
	for _, s := range slice.Filter(streams, func(s StreamChange) bool { return config(s) != nil }) {
		stream := &travel.Stream{Place: s.Place}
		text, err := json.Marshal(config(s))
		if err := cmp.Or(err, json.Unmarshal(text, &stream.Config)); err != nil {
			return nil, fmt.Errorf("stream %s: %w", s.Stream, err)
		}
		all = append(all, stream)
	}
	flows := travel.OfContract(&deputy.Stores{Shares: declared.Shares})
	flows.AddStreams(all)
	return flows, nil
}

// Lost describes messages that a stream stores under some filters, and then no longer under those or further ones. It is "" for none.
func (r *Rerouting) Lost(stream travel.Place, filters, further []subject.Pattern) string {
	isOrigin := func(v travel.View) bool { return !v.Passing }
	origins := slice.Filter(r.before.Around(stream, filters), isOrigin)
	if !r.before.Cut && !slices.ContainsFunc(origins, func(v travel.View) bool { return r.changed[v.Place] }) {
		return ""
	}
	all := slices.Concat(filters, further)
	next := slice.Group(slice.Filter(r.after.Around(stream, all), isOrigin), func(v travel.View) travel.Place { return v.Place })
	for _, was := range origins {
		published := was.Stream == "" || r.before.Streams[was.Place] == nil && !was.Entrance // or copied from a stream that is not known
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
