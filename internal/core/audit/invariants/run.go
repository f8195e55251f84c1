package invariants

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// run is the state of checking one grantee against the rules of one space.
type run struct {
	*grantee.Grantee
	rules    *Rules
	identity map[string]string // filled on first use
	bounds   map[boundsKey][]compile.Boundary
	sides    map[*Rule][2]checks.Hit // the first entry on each side of each disjoint rule
}

// Run checks a grantee's permissions against the rules. Each entry is reported at most once per rule.
func (rules *Rules) Run(h *grantee.Grantee) (hits []checks.Hit) {
	j := &run{Grantee: h, rules: rules, bounds: rules.bounds, sides: map[*Rule][2]checks.Hit{}}
	if h.Scope == nil {
		j.bounds = map[boundsKey][]compile.Boundary{}
	}
	binding := rules.binding[h.Profile]
	if binding == nil {
		binding = rules.selection(func(r *Rule) bool { return r.Binds(h) })
		rules.binding[h.Profile] = binding
	}
	var near []*Family
	for g := range h.Allows(subject.Pub, subject.Sub) {
		var done *Rule
		near = binding.near(near[:0], g)
		for _, f := range near {
			r := f.rule
			if r == done {
				continue
			}
			if witness, says := r.kind.entry(j, r, g, f); says != "" && !j.excepted(r, g, f) {
				done, hits = r, append(hits, r.hit(checks.Hit{Grant: g, Witness: witness, Says: says}))
			}
		}
	}
	for _, r := range rules.All {
		if r.kind.set != nil && r.Binds(h) {
			for _, hit := range r.kind.set(j, r) {
				hits = append(hits, r.hit(hit))
			}
		}
	}
	return hits
}

// released turns the message of a hit without a grant into the text that identifies it in baselines: see [checks.Hit.Was].
var released = strings.NewReplacer(", but the invariant allows ", ", want ", ", but the invariant requires ", ", want ", "the JWT has ", "the JWT is of ",
	"is placed in account ", "stands in account ", ", so provisioning does not refuse to weaken it", ": nothing refuses that it is weakened")

// RunJWT checks a credential's lifetime and size against the rules.
func (rules *Rules) RunJWT(h *grantee.Grantee, u *inventory.User) (hits []checks.Hit) {
	for _, r := range rules.All {
		if r.kind.jwt != nil && r.Binds(h) {
			if says := r.kind.jwt(&run{Grantee: h, rules: rules}, r, u); says != "" {
				hits = append(hits, r.hit(checks.Hit{Says: says, Was: released.Replace(says)}))
			}
		}
	}
	return hits
}

// RunDeclared checks the contract's profiles and resources against the rules.
func (rules *Rules) RunDeclared(c *grantee.Contract) (hits []checks.Hit) {
	for _, r := range rules.All {
		if r.kind.declared != nil {
			for _, hit := range r.kind.declared(c, r) {
				hit.Was = released.Replace(cmp.Or(hit.Was, hit.Says))
				hits = append(hits, r.hit(hit))
			}
		}
	}
	return hits
}

// Binds reports whether a rule applies to a grantee. The result depends only on the profile. For a grantee without a profile, a rule applies
// if it names any untrusted profile. A confined rule must name all of them, because the grantee could be any.
func (r *Rule) Binds(h *grantee.Grantee) bool {
	if h.Profile != nil {
		return (len(r.Profiles) == 0 || slices.Contains(r.Profiles, h.Profile.Name)) &&
			(!r.heldBy(h) || r.kind.alsoHolders != nil && r.kind.alsoHolders(r))
	}
	named := func(profile string) bool { return slices.Contains(r.Profiles, profile) }
	return len(r.Profiles) == 0 || slices.ContainsFunc(h.Contract.Untrusted, named) &&
		(r.Kind != contract.Confined || !slices.ContainsFunc(h.Contract.Untrusted, func(p string) bool { return !named(p) }))
}

func (r *Rule) heldBy(h *grantee.Grantee) bool {
	return h.Profile != nil && slices.Contains(r.By, h.Profile.Name)
}

// excepted reports whether the whole entry comes from rows that have the rule's exception. Overlay rows are also exempt from the base
// contract's confined rules and those about reading, because the loader has already checked them.
func (j *run) excepted(r *Rule, g subject.Grant, f *Family) bool {
	if j.Profile == nil {
		return false
	}
	reads := r.Kind == contract.ExclusiveRead || r.Kind == "verb-holders" || r.Kind == contract.Owners && f.verb != contract.ActWrite
	overlay := j.Contract.Base != nil && !r.Overlay && (r.Kind == contract.Confined || j.Profile.Overlay && reads)
	if r.Exception == "" && !overlay {
		return false
	}
	expected, err := j.Expected()
	return err == nil && expected.Gives(grantee.Dir(g.Dir), g.Entry, func(row *contract.Row) bool {
		return r.Exception != "" && row.Exception == r.Exception || overlay && row.Overlay
	})
}

// ifReached returns an example subject and says if the grant allows a subject of f that is not in except. Otherwise both results are "".
func (j *run) ifReached(g subject.Grant, f *Family, says string, except ...subject.Pattern) (string, string) {
	if witness, ok := j.Reaches(g, f.Pattern, except...); ok {
		return witness, says
	}
	return "", ""
}

// ForgetHolders clears the per-grantee cache of [Rules.Run].
func (rules *Rules) ForgetHolders() { clear(rules.bounds) }
