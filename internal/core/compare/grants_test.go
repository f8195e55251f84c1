package compare_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/compare"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// grantOf reads a text such as "pub a.b" or "deny sub a.* q". The text is also the id of the grant's row.
func grantOf(text string) compile.Grant {
	rest, deny := strings.CutPrefix(text, "deny ")
	dir, entry, _ := strings.Cut(rest, " ")
	g := compile.Grant{Row: &contract.Row{ID: text}, Rows: []string{text}, Deny: deny, Dir: compile.Sub, Entry: must.Get(subject.ParseEntry(entry))}
	if dir == "pub" {
		g.Dir = compile.Pub
	}
	return g
}

// gain is a [compare.Gain] with the texts of its grants.
type gain struct{ Allow, Deny string }

func gainsOf(a, b []string) (gains []gain) {
	for _, found := range compare.Grants(slice.Map(a, grantOf), slice.Map(b, grantOf)) {
		g := gain{Allow: found.Allow.Row.ID}
		if found.Deny != nil {
			g.Deny = found.Deny.Row.ID
		}
		gains = append(gains, g)
	}
	return gains
}

func TestGrants(t *testing.T) {
	type list = []string
	anyOrder := cmpopts.SortSlices(func(g, h gain) bool { return g.Allow+g.Deny < h.Allow+h.Deny })
	for _, c := range []struct {
		name          string
		a, b          list
		gains, losses []gain
	}{
		{name: "no grants"},
		{name: "a deny that overlaps nothing", a: list{"pub a.>"}, b: list{"pub a.>", "deny pub b.>"}},
		{name: "a deny in the other direction", a: list{"pub a.>"}, b: list{"pub a.>", "deny sub a.>"}},
		{name: "a split publish", a: list{"pub a.>"}, b: list{"pub a.*", "pub a.*.>"}},
		{name: "a split subscribe", a: list{"sub a.>"}, b: list{"sub a.*", "sub a.*.>"}},
		{name: "a covered allow", a: list{"pub a.>"}, b: list{"pub a.>", "pub a.b"}},
		{name: "a first allow", b: list{"pub a"}, gains: []gain{{Allow: "pub a"}}},
		{name: "a final * is closed", a: list{"sub a.*"}, b: list{"sub a.>"}, gains: []gain{{Allow: "sub a.>"}}},
		{name: "a queue entry restricts a plain one", a: list{"sub a"}, b: list{"sub a", "sub a q"}, losses: []gain{{Allow: "sub a"}}},
		{name: "a queue entry for a new subject", a: list{"sub a"}, b: list{"sub a", "sub b q"}, gains: []gain{{Allow: "sub b q"}}},
		{name: "a removed deny", a: list{"pub a.>", "pub b", "deny pub a.b"}, b: list{"pub a.>", "pub b"},
			gains: []gain{{"pub a.>", "deny pub a.b"}}},
		{name: "a removed deny and a wider allow", a: list{"pub a.*", "deny pub a.b"}, b: list{"pub a.>"},
			gains: []gain{{"pub a.>", "deny pub a.b"}, {Allow: "pub a.>"}}},
		{name: "a deny and no allow are both causes", a: list{"deny pub a"}, b: list{"pub a"},
			gains: []gain{{"pub a", "deny pub a"}, {Allow: "pub a"}}},
	} {
		t.Run(c.name, func(t *testing.T) {
			diff := cmp.Diff([][]gain{c.gains, c.losses}, [][]gain{gainsOf(c.a, c.b), gainsOf(c.b, c.a)}, anyOrder)
			if diff != "" {
				t.Errorf("gains and losses (-want +got):\n%s", diff)
			}
		})
	}
}
