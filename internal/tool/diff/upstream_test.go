package diff_test

import (
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/tool/asfound"
	"github.com/cotalctl/cotalctl/internal/tool/diff"
)

// TestUpstreamClaims fails if jwt or the server has a field that is neither noticed nor listed as irrelevant. It is outside the package
// because asfound imports diff.
func TestUpstreamClaims(t *testing.T) {
	describe := diff.Describer(func(t *testing.T, e *inventory.Estate, now time.Time) []byte {
		return natstest.Must(asfound.Write("p.yaml", "p", e, now))(t).Text
	})
	t.Run("all claims", diff.TestClaimsAreComparedOrHarmless)
	t.Run("signed users", describe.SignedUsers)
	t.Run("configured users", describe.ConfiguredUsers)
	t.Run("folders", describe.Folders)
}
