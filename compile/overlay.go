package compile

import (
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// checkOverlayGrants checks that an overlay grants nothing forbidden (see guard). It checks the overlay's rows and the overlay's profiles.
func (s *Scope) checkOverlayGrants(grants []Grant, account string) problem.Problems {
	if s.c.Base == nil || !s.profile.Overlay && !slices.ContainsFunc(grants, func(g Grant) bool { return g.Row.Overlay }) {
		return nil
	}
	g, err := s.newGuard()
	if err != nil {
		return problem.Problems{{Pos: s.profile.Pos, What: err.Error()}}
	}
	var probs problem.Problems
	for i := range grants {
		if grants[i].Row.Overlay || s.profile.Overlay {
			if p := g.check(&grants[i], account); p != nil {
				probs = append(probs, p)
			}
		}
	}
	return probs
}

// checkResourceNames checks that no overlay resource has the name of a base resource in this space. Provisioning would mix up their permissions and
// configurations.
func (s *Scope) checkResourceNames() problem.Problems {
	if s.c.Base == nil {
		return nil
	}
	var probs problem.Problems
	taken := map[string]*contract.Resource{}
	base := slices.DeleteFunc(slices.Clone(s.resources()), func(r *contract.Resource) bool { return r.Overlay })
	overlay := slices.DeleteFunc(slices.Clone(s.resources()), func(r *contract.Resource) bool { return !r.Overlay })
	for _, r := range append(base, overlay...) {
		name, err := s.StreamName(r.ID)
		if err != nil {
			return problem.Problems{{Pos: r.Pos, What: fmt.Sprintf("resource %q: %s", r.ID, err)}}
		}
		if first := taken[name]; first != nil {
			probs = append(probs, &problem.Problem{Pos: r.Pos,
				What: fmt.Sprintf("resource %q has the name of %q (%s): both are %s", r.ID, first.ID, first.Pos, quote(name))})
		}
		taken[name] = r
	}
	return probs
}

// CheckOverlay rejects an overlay that grants too much, before it is used. It compiles the samples of every profile that the overlay
// declares or extends, in every account of every topology. A contract without a base always passes.
func CheckOverlay(c *contract.Contract, space string) error {
	var probs problem.Problems
	reported := map[string]bool{}
	for _, t := range c.Topologies {
		for _, p := range sorted.Values(c.Profiles) {
			given := func(row *contract.Row) bool { return row.Overlay && row.Holds(p.Name) }
			if c.Base == nil || !p.Overlay && p.Family == nil && !slices.ContainsFunc(c.Rows, given) {
				continue
			}
			for _, sample := range Samples(c, p, space, 0) {
				for _, problem := range compileSample(c, t, p, sample.Input) {
					if key := problem.Pos.String() + problem.Row; !reported[key] || problem.Row == "" {
						reported[key], probs = true, append(probs, problem)
					}
				}
			}
		}
	}
	return probs.Err()
}

// compileSample compiles one input in all accounts and returns the problems.
func compileSample(c *contract.Contract, t *contract.Topology, p *contract.Profile, in Input) (probs problem.Problems) {
	add := func(err error) {
		if found, ok := problem.In(err); ok {
			probs = append(probs, found...)
		} else if err != nil {
			probs = append(probs, &problem.Problem{Pos: p.Pos, What: fmt.Sprintf("profile %s, topology %s: %s", p.Name, t.Name, err)})
		}
	}
	s, err := NewScope(c, t, p, in)
	if add(err); err != nil {
		return probs
	}
	for _, account := range Accounts(c, t, p) {
		_, err := Compile(s, account)
		add(err)
	}
	return probs
}
