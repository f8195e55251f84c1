package audit

import (
	"cmp"
	"maps"
	"slices"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/invariants"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Study has the data about one invariant for the reference page of a contract.
type Study struct {
	*contract.Invariant
	Holders []Holding // the profiles that the invariant applies to and that have access to its subjects
	Example *Example  // nil if no single entry can violate the invariant
}

// OfEntries reports whether the invariant is about subjects.
func (s *Study) OfEntries() bool { return !invariants.KindOf(s.Invariant).NoSubjects }

// Holding is a profile, with the rows through which it reaches the subjects of an invariant.
type Holding struct {
	Profile string
	Rows    []string // sorted
}

// Example is an entry that would violate an invariant, with the finding that it would cause.
type Example struct {
	Profile string // the profile that is given the entry
	Verb    string // "publish" or "subscribe"; "" if there is no entry
	Finding
}

// Studies finds, for each invariant of cfg.Contract and across all topologies, the profiles that reach its subjects and an example of a
// violation.
func Studies(cfg Config) ([]Study, error) {
	studies, rows := make([]Study, len(cfg.Contract.Invariants)), make([]map[string][]string, len(cfg.Contract.Invariants))
	for i, inv := range cfg.Contract.Invariants {
		studies[i].Invariant, rows[i] = inv, map[string][]string{}
	}
	for _, t := range cfg.Contract.Topologies {
		r, err := newRun(Config{Contract: cfg.Contract, Topology: t.Name, Space: cfg.Space})
		if err != nil {
			return nil, err
		}
		var samples []*grantee.Grantee
		for _, profile := range sorted.Values(cfg.Contract.Profiles) {
			for _, h := range r.Contract.Samples(profile, 0) {
				samples = append(samples, h)
			}
		}
		for i := range studies {
			if rules := invariants.Resolve(r.Contract, r.Contract.SampleSpace, studies[i].Invariant); len(rules.All) > 0 {
				if addReachingRows(rows[i], rules.All[0], samples); studies[i].Example == nil {
					studies[i].Example = r.example(rules, samples)
				}
			}
		}
		if err := r.Contract.Problems.Err(); err != nil {
			return nil, err
		}
	}
	for i := range studies {
		for _, profile := range sorted.Keys(rows[i]) {
			studies[i].Holders = append(studies[i].Holders, Holding{profile, rows[i][profile]})
		}
	}
	return studies, nil
}

// addReachingRows adds, by profile, the rows whose entries reach the subjects of a rule.
func addReachingRows(rows map[string][]string, rule *invariants.Rule, samples []*grantee.Grantee) {
	for _, h := range samples {
		if !rule.Binds(h) && !slices.Contains(rule.By, h.Profile.Name) {
			continue
		}
		for _, f := range rule.Subjects {
			for g := range h.Allows(f.Dir) {
				if _, ok := h.Reaches(g, f.Pattern); ok {
					rows[h.Profile.Name] = deputy.Union(rows[h.Profile.Name], h.Rows[g]...)
				}
			}
		}
	}
}

// example builds a violation of the only rule in rules. It grants the rule's subjects to each profile in turn, until the rule is violated.
func (r *run) example(rules *invariants.Rules, samples []*grantee.Grantee) *Example {
	rule := rules.All[0]
	if rule.Kind == KindDisjoint {
		return nil
	}
	families := slices.SortedStableFunc(slices.Values(rule.Subjects), func(a, b *invariants.Family) int { return cmp.Compare(a.Dir, b.Dir) })
	for _, sample := range exampleHolders(rule, samples) {
		for _, f := range families {
			u := inventory.Compiled(&compile.PermissionSet{Profile: sample.Profile.Name, Space: rules.Name,
				Pub: compile.List{Mode: compile.ModeNone}, Sub: compile.List{Mode: compile.ModeNone}})
			*u.May.List(f.Dir) = subject.List{Allow: []subject.Entry{{Pattern: expandTail(f.Pattern, rule.Tokens)}}}
			h, list := r.Contract.OfScope(grantee.Sample, u, nil, sample.Identity), newFindings(r.Contract)
			if list.addHits(r.ownerOf(u, h), rules.Run(h)); len(list.list) > 0 && list.list[0].Entry != "" {
				return &Example{u.Name, f.Dir.Verb(), list.finish(nil)[0]}
			}
		}
	}
	return nil
}

// exampleHolders returns a sample user of each profile that a rule applies to. Profiles that have all of the rule's parameters come first,
// because a wrong value makes a better example than a missing one. Within that order the least trusted come first.
func exampleHolders(rule *invariants.Rule, samples []*grantee.Grantee) []*grantee.Grantee {
	list := slices.CompactFunc(slices.Clone(samples), func(a, b *grantee.Grantee) bool { return a.Profile == b.Profile })
	list = slices.DeleteFunc(list, func(h *grantee.Grantee) bool { return !rule.Binds(h) || slices.Contains(rule.By, h.Profile.Name) })
	trust := []string{contract.TrustUntrusted, contract.TrustSinglePurpose, contract.TrustProvisioning, contract.TrustSystem, contract.TrustSealed}
	order := func(h *grantee.Grantee) int {
		lacks := slices.ContainsFunc(slices.Collect(maps.Values(rule.Tokens)), func(param string) bool { return h.Identity[param] == "" })
		return oneIf(lacks)*len(trust) + slices.Index(trust, h.Trust())
	}
	slices.SortStableFunc(list, func(a, b *grantee.Grantee) int { return order(a) - order(b) })
	return list
}

// expandTail inserts "*" tokens before a final ">" until the pattern has a token at every index that is a key of tokens.
func expandTail(p subject.Pattern, tokens map[int]string) subject.Pattern {
	for at := range tokens {
		for p[len(p)-1] == '>' && p.NumTokens()-1 <= at {
			p = p[:len(p)-1] + "*.>"
		}
	}
	return p
}
