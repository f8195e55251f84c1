package compile

import (
	"flag"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
)

// TestMain has each property try a fifth of its cases without the tag long. The flag -rapid.checks overrides that.
func TestMain(m *testing.M) {
	if !tier.Long {
		must.OK(flag.Set("rapid.checks", "20"))
	}
	m.Run()
}
