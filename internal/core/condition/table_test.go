package condition

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// Each pair of a condition and a kind has a rule, and each condition a name and a finder.
func TestEveryCellIsDecided(t *testing.T) {
	rules := []Rule{Ignore, Warn, WarnAfter, Repair, FailAfter, Refuse, RefuseWork}
	for c := range Condition(Count) {
		cells := strings.Split(table[c].rules, " ")
		if len(cells) != Kinds || c.String() == "" || finders[c] == nil {
			t.Fatalf("condition %d %q has %d rules, want a name, a finder and %d rules", c, c, len(cells), Kinds)
		}
		for kind, cell := range cells {
			if len(cell) != 1 || !slices.Contains(rules, RuleOf(c, Kind(kind))) {
				t.Errorf("%s, column %d: %q is no rule", c, kind, cell)
			}
		}
	}
}

func TestManualHasTheTable(t *testing.T) {
	page := string(must.Get(os.ReadFile("../../../docs/reference/conditions.md")))
	_, grid, _ := strings.Cut(page, "| Condition | sign |")
	var got, want []string
	for line := range strings.Lines(grid) {
		if strings.HasPrefix(line, "| `") {
			got = append(got, strings.TrimSpace(line))
		}
	}
	for c := range Condition(Count) {
		want = append(want, "| `"+c.String()+"` | "+strings.ReplaceAll(table[c].rules, " ", " | ")+" |")
		if strings.Count(page, "\n| `"+c.String()+"` |") != 2 {
			t.Errorf("the page does not explain %s", c)
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("rows of the page (-want +got):\n%s", diff)
	}
}
