package reference

import (
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/matrix"
)

// The page shows a violation for every invariant, and has the anchors that audit reports link to.
func TestInvariantPages(t *testing.T) {
	t.Parallel()
	for _, name := range matrix.EmbeddedNames() {
		c := embedded(t, name)
		text, err := Invariants(c)
		if err != nil {
			t.Fatal(err)
		}
		sections := strings.Split(text, "\n## ")[1:]
		if len(sections) != len(c.Invariants) || len(sections) == 0 {
			t.Fatalf("%s: %d sections for %d invariants", name, len(sections), len(c.Invariants))
		}
		for i, s := range sections {
			if code := c.Invariants[i].Code; !strings.HasPrefix(s, code+"\n") || !strings.Contains(s, "\n- Violated: ") {
				t.Errorf("%s: section %.40q, want %s with what violates it", name, s, code)
			}
		}
		for _, rule := range audit.Rules(c) {
			file, anchor, ok := strings.Cut(rule.Page, "#")
			if ok && (file != audit.InvariantPage(name) || !strings.Contains(text, "\n## "+strings.ToUpper(anchor)+"\n")) {
				t.Errorf("%s points to %s, which is not on the page", rule.Code, rule.Page)
			}
		}
	}
}
