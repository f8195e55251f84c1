package plane

import (
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/login/check"
	"github.com/cotalctl/cotalctl/internal/login/loader"
	"github.com/cotalctl/cotalctl/matrix"
)

// Otherwise the doctor would name a rule in each space that has a plane.
func TestEachRuleAdmitsItsSamples(t *testing.T) {
	c := must.Get(matrix.Embedded("cotal-v0.5"))
	for _, topology := range c.Topologies {
		options := loader.Options{Loaded: c, Topology: topology.Name, Space: "main", RulesOnly: true}
		rules := must.Get(loader.Parse(loginsName, LoginsFor(c, topology, "main"), options))
		trials := check.Try(rules)
		if len(trials) < len(loginRules()) {
			t.Fatalf("%s: only %d rules were tried", topology.Name, len(trials))
		}
		for _, trial := range trials {
			if trial.Admitted == 0 || trial.Certain() {
				t.Errorf("%s: rule %s admits %d: %s", topology.Name, trial.Rule.ID, trial.Admitted, trial.Why())
			}
		}
	}
}
