package invariants

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// owners reports an action on a store or subject family by a profile that its declaration does not list for that action.
var owners = &Kind{
	Fix:     "remove the entry, or list the profile for that action among the owners in resources.yaml",
	title:   func(inv *contract.Invariant) string { return "only its owners use " + inv.Of },
	resolve: resolveOwners,
	entry: func(j *run, r *Rule, g subject.Grant, f *Family) (string, string) {
		if f.isFor(j.Profile) {
			return "", ""
		}
		does := "may send " + f.verb + " on "
		switch f.verb {
		case contract.ActWrite:
			does = "may write to "
		case contract.ActSubscribe:
			does = "may subscribe to "
		}
		return j.ifReached(g, f, does+r.Of+", which is for "+only(r.Owners[f.verb]))
	},
}

func resolveOwners(space *grantee.Space, r *Rule) error {
	patterns, err := space.Patterns(r.Families)
	if err != nil {
		return err
	}
	if _, stated := r.Owners[contract.ActWrite]; stated {
		r.add(Family{Dir: subject.Pub, verb: contract.ActWrite}, patterns...)
	}
	if _, stated := r.Owners[contract.ActSubscribe]; stated {
		r.add(Family{Dir: subject.Sub, verb: contract.ActSubscribe}, patterns...)
	}
	if len(r.On) == 0 {
		return nil
	}
	if len(patterns) == 1 && strings.HasPrefix(string(patterns[0]), "$KV.") { // a client in another domain writes a key through the API
		r.add(Family{Dir: subject.Pub, verb: contract.ActWrite}, subject.DomainAPI+patterns[0])
	}
	return r.addVerbs(space, 0, []string{contract.VerbAny}, r.On)
}

// isFor reports whether a declaration of owners lists a profile, which may be nil, for the family's action.
func (f *Family) isFor(p *contract.Profile) bool {
	return p != nil && slices.Contains(f.rule.Owners[f.verb], p.Name)
}

// holding is an action on a store or family that a profile is declared to own.
type holding struct {
	name     string // such as "write on ORDERS"
	owners   []string
	dir      subject.Dir
	subjects []subject.Pattern
}

// holdings lists what a profile owns, or for nil what any profile owns.
func (rules *Rules) holdings(p *contract.Profile) (all []holding) {
	for _, r := range rules.All {
		if r.Kind != contract.Owners {
			continue
		}
		for _, f := range r.Subjects {
			text := string(f.Pattern)
			// These forms have wildcards where a row has a name, and so overlap the subjects of other stores.
			ambiguous := strings.HasPrefix(text, subject.DomainAPI) || strings.HasPrefix(text, subject.LongAck)
			owned := f.isFor(p) || p == nil && len(r.Owners[f.verb]) > 0
			if ambiguous || !owned {
				continue
			}
			if name := f.verb + " on " + r.Of; len(all) == 0 || all[len(all)-1].name != name {
				all = append(all, holding{name: name, owners: r.Owners[f.verb], dir: f.Dir})
			}
			pattern := f.Pattern
			if strings.HasPrefix(f.verb, "consumer.") { // a row cannot end an API subject in "*"
				pattern = subject.Widen(pattern)
			}
			last := &all[len(all)-1]
			last.subjects = append(last.subjects, pattern)
		}
	}
	return all
}

// unbounded lists the holdings of a profile that a confined rule does not mention. The rule allows these, so that an owner is named only
// once. Where the rule mentions a holding, under whatever condition, it allows no more than it lists. An empty rule allows nothing.
// A rule for all users allows the holdings of all, and leaves it to the owners to tell the users apart.
func (rules *Rules) unbounded(c *grantee.Contract, r *Rule, p *contract.Profile) []holding {
	forAll := len(r.Profiles) == 0
	if p == nil && !forAll || len(r.Within) == 0 {
		return nil
	}
	holders := []*contract.Profile{p}
	if forAll {
		p = nil
	}
	if known, ok := r.unbounded[p]; ok {
		return known
	}
	if forAll {
		holders = sorted.Values(c.Profiles)
	}
	bounds := slices.Clone(r.within)
	for _, holder := range holders {
		for _, b := range r.ofHolder {
			bounds = append(bounds, c.Eval.Boundaries(b, compile.Known{Profile: holder, Space: rules.Name, Open: scalarParams(holder)})...)
		}
	}
	mentioned := slice.Map(bounds, func(b compile.Boundary) subject.Pattern { return b.Family })
	r.unbounded[p] = slices.DeleteFunc(rules.holdings(p), func(h holding) bool { return subject.AnyOverlap(h.subjects, mentioned) })
	return r.unbounded[p]
}

// ownedWithin returns the subjects of [Rules.unbounded] that overlap a grant. A rule for all users has too many to try each.
func (rules *Rules) ownedWithin(c *grantee.Contract, r *Rule, p *contract.Profile, g subject.Grant) []subject.Pattern {
	if len(r.Profiles) > 0 {
		return subjectsOf(rules.unbounded(c, r, p), g)
	}
	if r.ownedByAll == nil {
		r.ownedByAll = new([subject.Sub + 1]index)
		for _, h := range rules.unbounded(c, r, p) {
			for _, pattern := range h.subjects {
				r.ownedByAll[h.dir].add(&waiting{family: &Family{Pattern: pattern}, tokens: string(pattern)})
			}
		}
	}
	return slice.Map(r.ownedByAll[g.Dir].overlapping(nil, string(g.Wide())), func(f *Family) subject.Pattern { return f.Pattern })
}

// subjectsOf returns the subjects of the holdings that overlap a grant.
func subjectsOf(holdings []holding, g subject.Grant) (patterns []subject.Pattern) {
	wide := g.Wide()
	for _, h := range holdings {
		for _, p := range h.subjects {
			if h.dir == g.Dir && subject.Overlaps(p, wide) {
				patterns = append(patterns, p)
			}
		}
	}
	return patterns
}

// Unbounded lists what a confined invariant allows only because the owners in c say so, as "PROFILE to ACTION on STORE".
func Unbounded(c *grantee.Contract, inv *contract.Invariant) (allowed []string) {
	everywhere := *inv
	everywhere.Topologies = nil
	declared := slice.Filter(c.Invariants, func(inv *contract.Invariant) bool { return inv.Kind == contract.Owners })
	rules := Resolve(c, c.SampleSpace, append(declared, &everywhere)...)
	r := slice.Find(rules.All, func(r *Rule) bool { return r.Invariant == &everywhere })
	for _, p := range sorted.Values(c.Profiles) {
		if r == nil || !r.Binds(&grantee.Grantee{Profile: p}) {
			continue
		}
		for _, h := range rules.unbounded(c, r, p) {
			if slices.Contains(h.owners, p.Name) && slices.Contains(directions(inv, ""), h.dir) {
				allowed = append(allowed, p.Name+" to "+h.name)
			}
		}
	}
	return allowed
}

// Exclusives returns a declaration of owners as the rules of older kinds that say the same, one for each kind and list of profiles. It
// returns any other rule as it is.
func (r *Rule) Exclusives() (parts []*Rule) {
	if r.Kind != contract.Owners {
		return []*Rule{r}
	}
	ofSubjects := map[string]string{contract.ActWrite: contract.ExclusiveWrite, contract.ActSubscribe: contract.ExclusiveRead}
	for _, f := range r.Subjects {
		kind := cmp.Or(ofSubjects[f.verb], "verb-holders")
		by := r.Owners[f.verb]
		part := slice.Find(parts, func(p *Rule) bool { return p.Kind == kind && slices.Equal(p.By, by) })
		if part == nil {
			part = &Rule{Invariant: &contract.Invariant{Code: r.Code, Kind: kind, Severity: r.Severity, Cite: r.Cite, By: by}}
			parts = append(parts, part)
		}
		part.Subjects = append(part.Subjects, f)
		if ofSubjects[f.verb] == "" && !slices.Contains(part.Verbs, f.verb) {
			part.Verbs = append(part.Verbs, f.verb)
		}
	}
	return parts
}
