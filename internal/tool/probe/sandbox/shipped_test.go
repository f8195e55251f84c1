//go:build integration

package sandbox

import (
	"testing"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/matrix"
)

func TestShippedContracts(t *testing.T) {
	t.Parallel()
	for _, name := range matrix.EmbeddedNames() {
		c := must.Get(matrix.Embedded(name))
		r := probed(t, planOf(c, contract.DeclaredProfiles(c)...))
		if len(r.Disagreements) > 0 || r.Effects.Delivered != r.Allowed || name == "cotal-v0.5" && r.Operations < 200_000 {
			t.Errorf("%s: %d operations, %d allowed, %+v, %v", name, r.Operations, r.Allowed, r.Effects, r.Disagreements)
		}
		for _, residual := range r.Residuals {
			if len(residual.NotShown) > 0 {
				t.Errorf("%s: %+v", name, residual)
			}
		}
	}
}
