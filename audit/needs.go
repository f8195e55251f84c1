package audit

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/invariants"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/needs"
)

// needs reports what the contract grants too little of. others are the runs in its other topologies and spaces.
func (r *run) needs(others []*run) {
	c := r.cfg.Contract
	origin := needs.Origin(c)
	lacking := needs.Of(c, r.Contract.SampleSpace)
	// An earlier copy was edited without these checks, and may lack what was added since.
	behind := origin != nil && needs.Behind(c, origin)
	report := func(code string, binding bool, h checks.Hit) {
		if !binding {
			h.Severity = Note
		}
		r.addHits(noOwner, []checks.Hit{checks.Lookup(code).Complete(h)})
	}
	for _, g := range needs.Groups(lacking, needs.Unmet) {
		report(checks.LostGrant, !behind, r.lostGrant(g))
	}
	accountsForAll := (c.Strict || origin != nil) && c.Base == nil
	for _, o := range r.unserved(others, lacking) {
		says := "is listed under " + o.Key + " among the owners of " + o.Of + ", but no row grants it that"
		report(checks.UnservedOwner, accountsForAll && !behind, checks.Hit{Subject: o.Profile, At: o.Pos, Says: says})
	}
	if origin == nil {
		return
	}
	for _, w := range contract.Withdrawals(c) {
		if w.Profile != "*" && c.Profiles[w.Profile] == nil && origin.Profiles[w.Profile] == nil {
			report(checks.NotWithdrawn, false, checks.Hit{Subject: w.Profile, At: w.Pos, Says: "is no profile, so its name may be misspelt",
				Fix: "correct the name, or remove the line once the profile's removal is merged"})
		}
		required := slices.ContainsFunc(origin.Rows, func(row *contract.Row) bool {
			return !row.Deny && slices.ContainsFunc(origin.HoldersOf(row), func(profile string) bool { return w.Names(row.ID, profile) })
		})
		if required && !slices.ContainsFunc(lacking, func(n needs.Need) bool { return w.Names(n.Row.ID, n.Profile) }) {
			report(checks.NotWithdrawn, true, checks.Hit{Subject: w.Profile, At: w.Pos, Says: "still has all that row " + w.Row + " grants, although it is withdrawn"})
		}
	}
	if behind {
		report(checks.EarlierCopy, false, earlierCopy(c, origin))
	}
}

func (r *run) lostGrant(g needs.Group) checks.Hit {
	first := g[0]
	h := checks.Hit{Subject: cmp.Or(first.Profile, r.Contract.Name), Says: g.String(), Cite: first.Row.Cite, Guard: first.Row.Pos, At: header(r.cfg.Contract)}
	h.Fix = "restore the grant; to withdraw it on purpose, add this line to a file of rows: " + g.Line()
	h.Was = g.Line() // it has no sample values
	if row := cmp.Or(first.Deny, r.Contract.Row[first.Row.ID]); row != nil {
		h.At = row.Pos
	} else if p := r.Contract.Profiles[first.Profile]; p != nil {
		h.At = p.Pos
	}
	return h
}

// header returns the first line of the contract.yaml of a copy, which declares the topologies.
func header(c *contract.Contract) problem.Pos {
	return problem.Pos{File: c.Topologies[0].Pos.File, Line: 1, Col: 1}
}

// unserved returns the owners that no row serves in any run. It leaves out a profile with a row that no run has compiled. A required
// grant counts as if it were there, because its absence is either reported or intended.
func (r *run) unserved(others []*run, lacking []needs.Need) []invariants.Ownership {
	in := func(one *run) []invariants.Ownership {
		space := one.Contract.SampleSpace
		return one.rulesOf(space).Unserved(one.sampled, func(p *contract.Profile) []compile.Grant {
			return append(needs.Possible(one.Contract.Eval, p, space), needs.Missed(r.cfg.Contract, lacking, p.Name, space)...)
		})
	}
	unserved := in(r)
	for _, other := range others {
		if len(unserved) > 0 {
			there := in(other)
			unserved = slice.Filter(unserved, func(o invariants.Ownership) bool { return slices.Contains(there, o) })
		}
	}
	runs := append([]*run{r}, others...)
	unseen := func(row *contract.Row) bool {
		return !slices.ContainsFunc(runs, func(one *run) bool { return !one.Contract.AppliesElsewhere(row) })
	}
	return slices.DeleteFunc(unserved, func(o invariants.Ownership) bool {
		return slices.ContainsFunc(slices.Collect(r.Contract.RowsOf(o.Profile)), unseen)
	})
}

func earlierCopy(c, origin *contract.Contract) checks.Hit {
	is := "is"
	if c.Release == "" {
		is = "states no origin, and seems to be"
	}
	says := fmt.Sprintf("%s a copy of %s from cotalctl %s; the built-in one is from %s", is, origin.Name, needs.Release(c), origin.Release)
	if news := needs.News(c, origin); len(news) > 0 {
		says += ", and has gained " + strings.Join(news, ", ")
	}
	return checks.Hit{Subject: c.Name, At: header(c), Says: says}
}
