//go:build mutants

package main

import (
	"slices"
	"testing"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Each shipped Rego rule has a mutant, and kills it.
func TestShippedRules(t *testing.T) {
	t.Parallel()
	eachWithRules(t, func(t *testing.T, _, mutated *contract.Contract, mutants []ruleMutant) {
		engine := engineOf(t, mutated)
		for _, rule := range engine.Rules() {
			if !slices.ContainsFunc(mutants, func(m ruleMutant) bool { return m.Rule == rule.Code }) {
				t.Errorf("%s has no mutant in testdata", rule.Code)
			}
		}
		found := byName(audited(t, audit.Config{Contract: mutated, Rules: engine}))
		for _, m := range mutants {
			if !slices.ContainsFunc(found[m.About], errorOf(m.Rule)) {
				t.Errorf("%s: got %v, want an error of %s", m.About, reported(found[m.About]), m.Rule)
			}
		}
		t.Logf("%d rules, %d mutants", len(engine.Rules()), len(mutants))
	})
}
