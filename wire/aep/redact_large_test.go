//go:build integration && long

package aep_test

import (
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/wire/aep"
)

// A quadratic search would take minutes for these.
func TestLongRedactionIsLinear(t *testing.T) {
	for _, unit := range []string{"-----BEGIN A-----", "eyJAKIAIOSFODNN7EXAMPLE", "token ", "a@b.", "a@b.cd ", "+1 ", "://a:", "/home/a ", "Bearer "} {
		start := time.Now()
		aep.Redactor{}.Text(strings.Repeat(unit, 1<<20/len(unit)))
		if t.Logf("%q: %v", unit, time.Since(start)); time.Since(start) > 30*time.Second {
			t.Errorf("1 MiB of %q is too slow", unit)
		}
	}
}
