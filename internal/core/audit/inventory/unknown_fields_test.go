package inventory_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
)

// Unknown fields are named whatever characters their keys and values hold.
func TestUnknownFieldsAreNamed(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 2))
	compared, h := 0, NewHierarchy(t)
	for range 150 {
		v := map[string]any{"a": made(r, 4)}
		if more, ok := made(r, 4).(map[string]any); ok {
			maps.Copy(v, more)
		}
		h.Raw["user"] = func(claims map[string]any) { maps.Copy(claims, v) }
		got := inventory.ReadBytes("u.jwt", h.Files(t)["user"]).Users[0].UnknownFields
		if diff := cmp.Diff(sorted.Keys(v), got); diff != "" {
			t.Fatalf("%v (-want +got):\n%s", v, diff)
		}
		compared += len(got) - 1
	}
	if compared < 30 {
		t.Errorf("compared %d odd keys, want more", compared)
	}
}

// made returns a random JSON value with awkward keys and strings.
func made(r *rand.Rand, depth int) any {
	texts := []string{"a", `q"q`, `b\`, "}", "]", ",", ":", " ", "é", "\u2028", "{{x}}", "\n"}
	switch n := r.IntN(6); {
	case depth > 0 && n < 2:
		out := map[string]any{}
		for range r.IntN(4) {
			out[fmt.Sprint(texts[r.IntN(len(texts))], r.IntN(9))] = made(r, depth-1)
		}
		return out
	case depth > 0 && n == 2:
		out := []any{}
		for range r.IntN(4) {
			out = append(out, made(r, depth-1))
		}
		return out
	case n == 3:
		return r.NormFloat64()
	case n == 4:
		return []any{true, false, nil}[r.IntN(3)]
	}
	return texts[r.IntN(len(texts))]
}
