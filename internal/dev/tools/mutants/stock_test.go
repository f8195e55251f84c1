//go:build clients

package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/audit/rego"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/matrix"
)

// Stock OPA accepts the exported rules, passes their tests, and finds in the printed input what the audit's engine finds.
func TestStockOPA(t *testing.T) {
	eachWithRules(t, func(t *testing.T, c, mutated *contract.Contract, _ []ruleMutant) {
		dir := t.TempDir()
		must.OK(matrix.Export(c.Name, dir))
		rules := filepath.Join(dir, contract.RulesDir)
		opa(t, nil, "check", "--strict", rules)
		opa(t, nil, "fmt", "--fail", "--list", rules)
		var tests []struct{}
		must.OK(json.Unmarshal(opa(t, nil, "test", "--timeout", "1m", "--format", "json", rules), &tests))
		if want := len(must.Get(rego.TestAll(t.Context(), rego.Config{Contract: c}))); len(tests) != want || want == 0 {
			t.Errorf("opa ran %d tests and the engine %d, want the same, and some", len(tests), want)
		}

		engine := engineOf(t, c)
		fired := map[string]bool{}
		for _, topology := range c.Topologies {
			if found := agreed(t, c, topology.Name, engine, rules); len(found) > 0 {
				t.Errorf("unchanged, in %s: got %v, want no findings", topology.Name, found)
			}
			for code := range agreed(t, mutated, topology.Name, engine, rules) {
				fired[code] = true
			}
		}
		for _, rule := range engine.Rules() {
			if !fired[rule.Code] {
				t.Errorf("%s finds nothing in the mutants, so it was not compared", rule.Code)
			}
		}
	})
}

// opa runs the opa of PATH, which must succeed.
func opa(t *testing.T, stdin []byte, args ...string) []byte {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), "opa", args...)
	cmd.Env, cmd.Stdin, cmd.Stderr = []string{"HOME=" + t.TempDir()}, bytes.NewReader(stdin), &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", cmd, err, out, &stderr)
	}
	return out
}

// recorder keeps what an engine finds.
type recorder struct {
	audit.Ruler
	found []audit.RuleFinding
}

func (r *recorder) Judge(in *audit.Input) ([]audit.RuleFinding, error) {
	found, err := r.Ruler.Judge(in)
	r.found = append(r.found, found...)
	return found, err
}

// agreed returns the engine's findings by rule. It fails the test if opa eval has others.
func agreed(t *testing.T, c *contract.Contract, topology string, engine audit.Ruler, rules string) map[string][]string {
	t.Helper()
	ours, collector := &recorder{Ruler: engine}, &audit.Collector{}
	audited(t, audit.Config{Contract: c, Topology: topology, Rules: ours})
	audited(t, audit.Config{Contract: c, Topology: topology, Rules: collector})
	var input bytes.Buffer
	must.OK(collector.WriteJSON(&input))
	want := byRule(ours.found)
	if diff := cmp.Diff(want, byRule(stockFindings(t, rules, input.Bytes()))); diff != "" {
		t.Errorf("in %s (-engine +opa):\n%s", topology, diff)
	}
	return want
}

// stockFindings evaluates each package whose metadata have a title, as opa itself reads them.
func stockFindings(t *testing.T, rules string, input []byte) (found []audit.RuleFinding) {
	t.Helper()
	var inspected struct {
		Annotations []struct {
			Annotations struct {
				Title  string
				Custom struct{ Severity string }
			}
			Path []struct{ Value string }
		}
	}
	must.OK(json.Unmarshal(opa(t, nil, "inspect", "--annotations", "--format", "json", rules), &inspected))
	var paths []string
	for _, a := range inspected.Annotations {
		var path []string
		for _, part := range a.Path {
			path = append(path, part.Value)
		}
		paths = append(paths, strings.Join(path, ".")+".findings")
	}
	var sets [][]json.RawMessage
	query := "[" + strings.Join(paths, ", ") + "]"
	must.OK(json.Unmarshal(opa(t, input, "eval", "--fail", "--strict-builtin-errors", "--stdin-input", "--format", "raw", "--data", rules, query), &sets))
	for i, set := range sets {
		rule := inspected.Annotations[i].Annotations
		for _, text := range set {
			f := audit.RuleFinding{Code: rule.Title, Severity: rule.Custom.Severity, Principal: -1}
			must.OK(json.Unmarshal(text, &f))
			found = append(found, f)
		}
	}
	return found
}

// byRule spells out findings, in order.
func byRule(found []audit.RuleFinding) map[string][]string {
	texts := map[string][]string{}
	for _, f := range found {
		f.Rule = audit.PolicyRule{}
		texts[f.Code] = append(texts[f.Code], fmt.Sprintf("%+v", f))
		slices.Sort(texts[f.Code])
	}
	return texts
}
