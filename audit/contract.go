package audit

import (
	"slices"
	"strings"
	"sync"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/invariants"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Contract compiles every row of cfg.Contract under each of its conditions, for two made-up users of each profile, and audits each permission
// set. Unless cfg.Topology names a topology, the report is that of the default one with the errors of the others. The contract's own Rego
// rules run only if cfg.Rules has them; package rego loads them. Compile errors are returned as [problem.Problems], together with a report
// on the rest. If nothing was audited, the report is nil.
func Contract(cfg Config) (*Report, error) {
	if cfg.AllEnvironments && contract.EnvironmentOf(cfg.Contract) != "" {
		return inAllEnvironments(cfg)
	}
	first, err := newContractRun("audit", cfg)
	if err != nil {
		return nil, err
	}
	others, err := first.others()
	if err != nil {
		return nil, err
	}
	var running sync.WaitGroup
	cache := &sampleCache{}
	for _, r := range others {
		running.Go(func() { r.samples(first.Contract.Placed, cache) })
	}
	// The others have fewer samples, so their rules run meanwhile. They take turns, because a Ruler need not be safe for concurrent use.
	var judging sync.WaitGroup
	judging.Go(func() {
		running.Wait()
		for _, r := range others {
			r.flushRules()
		}
	})
	first.samples(first.Contract.Placed, cache)
	if !cfg.OnlyGrants {
		first.asFound()
	}
	judging.Wait()
	first.flushRules()
	for _, r := range others {
		first.merge(r)
	}
	if !cfg.Contract.Policy {
		first.needs(others)
		first.report.Coverage = coverageOf(cfg, append([]*run{first}, others...))
	}
	return first.done()
}

// others returns a run for each further topology, and for each space that a condition names.
func (r *run) others() (others []*run, err error) {
	cfg := r.cfg
	if _, collects := cfg.Rules.(*Collector); collects {
		return nil, nil
	}
	topologies := []*contract.Topology{r.Contract.Placed}
	if cfg.Topology == "" || cfg.AllTopologies {
		topologies = append(topologies, slice.Filter(cfg.Contract.Topologies, func(t *contract.Topology) bool { return t != r.Contract.Placed })...)
	}
	spaces := []string{r.Contract.SampleSpace}
	for _, row := range cfg.Contract.Rows {
		if !cfg.Contract.Policy { // a policy has only the space of its own name
			spaces = append(spaces, slice.Filter(contract.SpacesOf(cfg.Contract, row), r.Contract.IsSpace)...)
		}
	}
	cfg.NoDeputies = true
	for _, cfg.Space = range sorted.Set(spaces) {
		for _, t := range topologies {
			if t == r.Contract.Placed && cfg.Space == r.Contract.SampleSpace {
				continue
			}
			cfg.Topology = t.Name
			other, err := newRun(cfg)
			if err != nil {
				return nil, err
			}
			others = append(others, other)
		}
	}
	return others, nil
}

// samples audits the declarations and the sample users of the contract in the run's topology. first is the topology of the report.
func (r *run) samples(first *contract.Topology, cache *sampleCache) {
	r.report.whole = true
	r.addHits(noOwner, r.declared())
	var all, ofFirstUser []*grantee.Grantee
	profiles := slices.DeleteFunc(sorted.Values(r.Contract.Profiles), func(p *contract.Profile) bool {
		return p.Builtin && r.Contract.Policy // the author of a policy cannot change it
	})
	c, space := r.cfg.Contract, r.Contract.SampleSpace
	const ahead = 64
	users := make(chan [][]compile.Sample, ahead)
	go func() {
		for _, profile := range profiles {
			users <- r.sampleUsers(profile, first, cache)
		}
	}()
	for _, profile := range profiles {
		for n, samples := range <-users {
			former := sync.OnceValue(func() *strings.Replacer { return formerNames(c, profile, space, samples) })
			for u, h := range r.Contract.CompileAll(profile, samples) {
				o := r.ownerOf(u, h)
				o.repeat = n > 0
				all = append(all, h)
				if o.repeat {
					o.formerNames = former
				} else {
					ofFirstUser = append(ofFirstUser, h)
				}
				r.record(o, u, r.judge(h), grantee.Mask{})
			}
		}
	}
	r.addHits(noOwner, r.Run(all))
	if r.ruler != nil || !r.Contract.Policy {
		r.accesses = invariants.Accesses(r.Contract, ofFirstUser)
	}
	if !r.Contract.Policy { // a policy has neither conditions nor owners
		r.sampled = ofFirstUser
		r.gaps = r.rulesOf(r.Contract.SampleSpace).Gaps(r.Contract, ofFirstUser, r.accesses)
		r.addHits(noOwner, slice.Map(r.gaps, func(g invariants.Gap) checks.Hit { return g.Hit }))
	}
}

// sampleUsers returns the samples of one or two users of a profile. The second exposes a row that spells out the name of the first, or uses
// the wrong parameter. It is left out if the first topology has shown that for the same rows and invariants.
func (r *run) sampleUsers(p *contract.Profile, first *contract.Topology, cache *sampleCache) [][]compile.Sample {
	c, space := r.cfg.Contract, r.Contract.SampleSpace
	if c.Policy { // it has no invariants on parameters
		return [][]compile.Sample{compile.Samples(c, p, space, 0), compile.Samples(c, p, space, 1)}
	}
	users := [][]compile.Sample{cache.get(p, space, 0, func() []compile.Sample { return compile.Samples(c, p, space, 0) })}
	otherRows := slices.ContainsFunc(slices.Collect(c.RowsOf(p.Name)), func(row *contract.Row) bool { return len(row.Topologies) > 0 })
	otherInvariants := slices.ContainsFunc(c.Invariants, func(inv *contract.Invariant) bool {
		return !inv.In(first.Name) && (inv.Kind == KindConfined || inv.Kind == KindIdentityToken)
	})
	if r.Contract.Placed == first || otherRows || otherInvariants {
		users = append(users, cache.get(p, space, 1, func() []compile.Sample { return compile.DistinctSamples(c, p, space) }))
	}
	return users
}

// sampleCache lets the runs of all topologies share the search for samples.
type sampleCache struct{ searches sync.Map }

func (s *sampleCache) get(p *contract.Profile, space string, user int, search func() []compile.Sample) []compile.Sample {
	first, _ := s.searches.LoadOrStore([3]any{p.Name, space, user}, sync.OnceValue(search))
	return first.(func() []compile.Sample)()
}

// merge adds what only the run of another topology or space has found: its errors, and all findings about rows that this run lacks. Its
// other warnings describe a deployment that was not chosen.
func (r *run) merge(other *run) {
	key := func(f *Finding) [5]string {
		if len(f.Rows) == 0 && f.Entry == "" {
			return [5]string{f.Code, f.Severity, f.Subject, f.Message}
		}
		return [5]string{f.Code, f.Severity, f.Subject, f.Dir, strings.Join(f.Rows, " ")}
	}
	known := map[[5]string]bool{}
	for _, f := range r.list {
		known[key(f)] = true
	}
	absent := func(id string) bool { return r.Contract.AppliesElsewhere(r.Contract.Row[id]) }
	for _, f := range other.list {
		ownRows := !f.declared() && f.writes == nil && slices.ContainsFunc(f.Rows, absent)
		if !known[key(f)] && (f.Severity == Error || ownRows) {
			if other.Contract.Placed != r.Contract.Placed {
				f.Topology = other.Contract.Placed.Name
			}
			r.list = append(r.list, f)
		}
	}
	r.report.problems = slices.Concat(r.report.problems, other.report.problems, other.Contract.Problems)
}
