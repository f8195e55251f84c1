package audit

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// findCauses sets the cause of each finding of one permission set, and reports whether the set allows everything. If so, that causes all
// its findings. Otherwise, among the findings about one permission entry, the most severe is the cause of the others.
func findCauses(found []Finding) (everything bool) {
	roots := map[subject.Grant]*Finding{}
	for i := range found {
		if f := &found[i]; f.explains() && (roots[f.grant] == nil || graver(f, roots[f.grant])) {
			roots[f.grant] = f
		}
	}
	open := func(d subject.Dir) bool {
		root := roots[subject.Allow(d, ">")]
		return root != nil && root.Code == checks.AllowAll
	}
	everything = open(subject.Pub) && open(subject.Sub)
	for i := range found {
		if f := &found[i]; everything {
			f.Cause = causeUnderEverything(f)
		} else if f.explains() {
			f.Cause = roots[f.grant].Code
		}
	}
	return everything
}

// oncePerCause shortens the findings of a credential that another implementation has made, and that its user cannot change. The entries
// that this implementation is known to add become one finding. Any other entry without a row keeps all its findings. The contract's notes
// and warnings are left out, because they describe our own stores and services. So is what only a deny of ours would stop.
func oncePerCause(h *grantee.Grantee, found []Finding) []Finding {
	added := false
	found = slices.DeleteFunc(found, func(f Finding) bool {
		if f.Entry == "" || len(h.Rows[f.grant]) > 0 {
			return f.Severity != Error || h.Maker.Keeps(f.Witness) || f.Entry != "" && f.Cause != f.Code
		}
		known := h.Maker.Adds(f.grant, h.Identity["principal"])
		added = added || known
		return known
	})
	if !added {
		return found
	}
	says := "has entries that " + h.Maker.Name + " grants beyond the specification"
	return append(found, newFinding(h, checks.Lookup(checks.NotAsCompiled).Complete(checks.Hit{Says: says, Brief: says,
		Fix: "its clients need them, so accept them with --write-baseline; they are listed by cotalctl explain " + h.Maker.Page})))
}

// explains reports whether a finding can be the cause or a consequence of another finding about the same permission entry.
func (f *Finding) explains() bool { return f.Entry != "" && f.Severity != Note && !f.declared() }

func graver(a, b *Finding) bool {
	first := []string{checks.NotAsCompiled, checks.RawAuthority, checks.AllowAll}
	return cmp.Or(rank(a.Severity)-rank(b.Severity), slices.Index(first, b.Code)-slices.Index(first, a.Code), strings.Compare(a.Code, b.Code)) < 0
}

// causeUnderEverything returns the cause of a finding about a user with unrestricted access.
func causeUnderEverything(f *Finding) string {
	check := checks.Lookup(f.Code)
	if invariant := check.Code == ""; invariant || f.explains() && !f.grant.Deny {
		return checks.AllowAll
	}
	return cmp.Or(check.Under, f.Code)
}

// followsFromRawGrant reports whether a finding is a consequence of A001 or A004 and has no contract row on which to waive it.
func (f *Finding) followsFromRawGrant() bool {
	return f.Cause != f.Code && len(f.Rows) == 0 && f.fromRawGrant()
}

func (f *Finding) fromRawGrant() bool {
	return f.Cause == checks.AllowAll || f.Cause == checks.RawAuthority
}

// group is one cause with all users that have it. The text report prints one block per group.
type group struct {
	roots        []*Finding // all have the same code and severity, except among admins
	consequences []*Finding
	admins       bool // it has the presumed administrators
}

// groups groups by cause the findings that are neither waived nor in a baseline, and sorts the groups by risk.
func (r *Report) groups() (groups []*group) {
	type key struct{ code, severity, hint, everything, follows string }
	byKey := map[key]*group{}
	for _, own := range r.causesByOwner() {
		for i, f := range own.roots {
			k := key{f.Code, f.Severity, f.Hint, own.everything(), ""}
			if k.everything != "" { // split the group, so that each consequence listed applies to all of its users
				k.follows = f.who().follows
				k.hint = strings.Join(slices.DeleteFunc(own.consequenceCodes(), func(code string) bool { return checks.Lookup(code).Under == "" }), " ")
			}
			admin := f.who().admin && f.ofPower()
			if admin {
				k = key{}
			}
			if byKey[k] == nil {
				byKey[k] = &group{admins: admin}
				groups = append(groups, byKey[k])
			}
			byKey[k].roots = append(byKey[k].roots, f)
			if i == 0 {
				byKey[k].consequences = append(byKey[k].consequences, own.consequences...)
			}
		}
	}
	order := map[*group][]int{}
	for _, g := range groups {
		slices.SortStableFunc(g.roots, func(a, b *Finding) int {
			return cmp.Or(rank(a.Severity)-rank(b.Severity), oneIf(b.exposes)-oneIf(a.exposes), strings.Compare(a.who().account, b.who().account))
		})
		order[g] = g.order()
	}
	slices.SortStableFunc(groups, func(a, b *group) int {
		return cmp.Or(slices.Compare(order[a], order[b]), strings.Compare(a.roots[0].who().account, b.roots[0].who().account))
	})
	return groups
}

// causesByOwner returns one group for each owner and cause. A finding whose cause is waived or in the baseline gets its own group.
func (r *Report) causesByOwner() (groups []*group) {
	type key struct {
		at             problem.Pos
		subject, cause string
	}
	byKey := map[key]*group{}
	for _, consequences := range []bool{false, true} {
		for _, f := range r.filter(func(f *Finding) bool { return f.Counts() && !f.declared() && (f.Cause != f.Code) == consequences }) {
			if g := byKey[key{f.who().At, f.Subject, f.Cause}]; consequences && g != nil {
				g.consequences = append(g.consequences, f)
				continue
			}
			k := key{f.who().At, f.Subject, f.Code}
			if byKey[k] == nil {
				byKey[k] = &group{}
				groups = append(groups, byKey[k])
			}
			byKey[k].roots = append(byKey[k].roots, f)
		}
	}
	return groups
}

// everything returns the heading for a group whose users may do everything, and "" for any other group.
func (g *group) everything() string {
	f := g.roots[0]
	if f.Code != checks.AllowAll || !f.who().everything {
		return ""
	}
	denies := slices.ContainsFunc(g.roots, func(f *Finding) bool { return len(f.denies) > 0 })
	return checks.EverythingHeading(denies, f.who().system, f.who().ended)
}

func (g *group) consequenceCodes() (codes []string) {
	for _, f := range g.consequences {
		codes = deputy.Union(codes, f.Code)
	}
	return codes
}

// userCount counts users for the first sentence of a report.
type userCount struct {
	seen                map[userPlace]reach
	everything, unknown int
	openRoles           int // the roles without users that may do everything
}

type userPlace struct {
	at   problem.Pos
	name string
}

// count adds a user to the totals. A user that several configurations include is counted once, and by the widest of them.
func (c *userCount) count(o *owner, u *inventory.User) {
	if c.seen == nil {
		c.seen = map[userPlace]reach{}
	}
	key := userPlace{o.At, o.Name}
	was := c.seen[key]
	is := reach{was.everything || o.everything && !o.ended, was.unknown || u.May != nil && u.May.Unknown}
	c.seen[key] = is
	c.everything += oneIf(is.everything && !was.everything)
	c.unknown += oneIf(is.unknown && !was.unknown)
}

// reach is what the headline says about a user.
type reach struct{ everything, unknown bool }
