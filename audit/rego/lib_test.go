package rego

import (
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/audit"
)

func TestLibrary(t *testing.T) {
	results, err := Test(t.Context(), []string{"testdata/lib"})
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range results {
		if !r.Pass {
			t.Errorf("%s: %s failed", r.Pos, r.Name)
		}
	}
}

func TestShippedAddsNothing(t *testing.T) {
	e, err := New(t.Context(), Config{Shipped: true})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := audit.Bytes(audit.Config{Rules: e}, "set.json", set()); err != nil || len(e.Rules()) > 0 {
		t.Errorf("got rules %v and error %v, want neither", e.Rules(), err)
	}
}

// A reference to data.audit.rules is refused. It would be undefined, and the rule would pass every credential.
func TestBuiltinRuleReference(t *testing.T) {
	for _, body := range []string{
		"findings contains f if some f in data.audit.rules.a001.findings",
		"import data.audit.rules.a001\nfindings contains f if some f in a001.findings",
		"import data.audit\nfindings contains f if some f in audit.rules.a001.findings",
	} {
		_, err := New(t.Context(), Config{Shipped: true, Dirs: []string{rulesDir(t, map[string]string{"r.rego": header + body})}})
		if err == nil || !strings.Contains(err.Error(), "r.rego:") || !strings.Contains(err.Error(), "data.audit.rules does not exist") {
			t.Errorf("%s: got %v, want an error with a position", body, err)
		}
	}
}
