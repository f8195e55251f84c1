package invariants

import (
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

var confined = &Kind{
	Fix:     "narrow the row that grants the entry, or name its family in the invariant's within:",
	title:   confinedTitle,
	resolve: resolveConfined,
	entry: func(j *run, r *Rule, g subject.Grant, f *Family) (string, string) {
		wide := g.Wide()
		own := j.boundaries(r)
		covers := func(b compile.Boundary) bool { // Overlaps comes first because it fails faster
			return subject.Overlaps(b.Family, wide) && subject.Covers(b.Family, wide) && b.Admits(g.Queue)
		}
		if slices.ContainsFunc(own, covers) || slices.ContainsFunc(r.within, covers) {
			return "", ""
		}
		within := j.rules.ownedWithin(j.Contract, r, j.Profile, g)
		if slices.ContainsFunc(within, func(p subject.Pattern) bool { return subject.Covers(p, wide) }) {
			return "", ""
		}
		for _, b := range slices.Concat(r.within, own) {
			if b.Admits(g.Queue) && subject.Overlaps(b.Family, wide) {
				within = append(within, b.Family)
			}
		}
		says := "may " + g.Dir.Verb() + " outside its permitted subjects"
		if g.Queue != "" {
			says += ", with queue " + g.Queue
		}
		return j.ifReached(g, f, says, within...)
	},
}

func confinedTitle(inv *contract.Invariant) string {
	title, where := some(inv.Profiles, "nobody")+" "+does(directions(inv, ""), len(inv.Profiles)), ""
	if len(inv.Families) > 0 {
		where = " on " + familiesText(inv)
	}
	switch {
	case len(inv.Within) > 0 && len(inv.Profiles) > 0:
		return title + where + " within the listed families alone"
	case len(inv.Within) > 0:
		return title + where + " outside the listed families"
	case len(inv.Profiles) > 0:
		return title + " nothing" + where
	}
	return title + where
}

// resolveConfined resolves the boundaries that are the same for every grantee. Those that use a parameter are resolved per grantee, in
// boundaries.
func resolveConfined(space *grantee.Space, r *Rule) error {
	r.unbounded = map[*contract.Profile][]holding{}
	if len(r.Families) == 0 {
		r.addStated(">")
	}
	for _, b := range r.Within {
		acts := &Rule{}
		if err := acts.addVerbs(space, 0, b.Verbs, b.On); err != nil {
			return err
		}
		for _, f := range acts.Subjects {
			if !strings.HasPrefix(string(f.Pattern), subject.DomainAPI) { // no row grants the API of a domain
				r.within = append(r.within, compile.Boundary{Family: f.Pattern})
			}
		}
		family, noFamily := space.Scope.Text(b.Family)
		queue, noQueue := space.Scope.Text(b.Queue)
		switch p, err := subject.ParseStrict(family); {
		case len(b.Verbs) > 0:
		case len(b.Each)+len(b.When) > 0 || noFamily != nil || noQueue != nil:
			r.ofHolder = append(r.ofHolder, b)
		case err != nil:
			return err
		default:
			r.within = append(r.within, compile.Boundary{Family: p, Queue: queue})
		}
	}
	return nil
}

// boundsKey is the cache key for the boundaries of one rule and one grantee.
type boundsKey struct {
	rule  *Rule
	scope *compile.Scope
}

// boundaries fills in this grantee's parameters in the subjects that a confined rule allows. One that needs a missing tag allows nothing.
func (j *run) boundaries(r *Rule) []compile.Boundary {
	if r.ofHolder == nil {
		return nil
	}
	key := boundsKey{r, j.Scope}
	if _, resolved := j.bounds[key]; !resolved {
		all, known := make([]compile.Boundary, 0, len(r.ofHolder)), j.known()
		for _, b := range r.ofHolder {
			all = append(all, j.Contract.Eval.Boundaries(b, known)...)
		}
		j.bounds[key] = all
	}
	return j.bounds[key]
}

// known returns the grantee's parameters for the evaluator. A parameter that the file format never carries may have any value: a compiled
// set has no tags, and a JWT has only the tags of its profile.
func (j *run) known() compile.Known {
	k := compile.Known{Profile: j.Profile, Space: j.rules.Name, Scope: j.Scope, Values: map[string]string{}}
	nonce := j.Nonce()
	for _, p := range j.Contract.Profiles {
		if nonce != "" && (j.Profile == nil || p == j.Profile) && grantee.InboxParam(p) != "" {
			k.Values[grantee.InboxParam(p)] = nonce
		}
	}
	maps.Copy(k.Values, j.self())
	if !j.WasRead() {
		return k
	}
	k.Open = slices.DeleteFunc(scalarParams(j.Profile), func(name string) bool { return j.Source == grantee.JWT && slices.Contains(j.Profile.Tags, name) })
	return k
}

// scalarParams lists the parameters of a profile that are one text.
func scalarParams(p *contract.Profile) (names []string) {
	if p.Family != nil {
		names = append(names, p.Family.Param)
	}
	for _, param := range p.Params {
		if param.Type.Kind != contract.TypeList && param.Type.Kind != contract.TypeRecord {
			names = append(names, param.Name)
		}
	}
	return names
}
