package reference

import (
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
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
		former := map[string][]string{}
		for _, inv := range c.Invariants {
			for _, code := range inv.Was {
				former[code] = append(former[code], inv.Code)
			}
		}
		for _, inv := range c.Invariants {
			delete(former, inv.Code)
		}
		if len(sections) != len(c.Invariants)+len(former) || len(sections) == 0 {
			t.Fatalf("%s: %d sections for %d invariants and %d former codes", name, len(sections), len(c.Invariants), len(former))
		}
		for i, code := range sorted.Keys(former) {
			for _, heir := range former[code] {
				if s := sections[len(c.Invariants)+i]; !strings.HasPrefix(s, code+"\n") || !strings.Contains(s, heir) {
					t.Errorf("%s: section %.40q, want %s with its successor %s", name, s, code, heir)
				}
			}
		}
		for i, s := range sections[:len(c.Invariants)] {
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
