// Package seeded runs properties with rapid, and makes RAPID_SEED a part of their key in Go's test cache. rapid reads that variable before the
// first test, where the cache does not see it, so a new seed would get the result of an old one.
package seeded

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
)

// Check is [rapid.Check].
func Check(t rapid.TB, property func(*rapid.T)) {
	t.Helper()
	tier.Seed() // reading it here is enough
	rapid.Check(t, property)
}

// MakeCheck is [rapid.MakeCheck].
func MakeCheck(property func(*rapid.T)) func(*testing.T) {
	return func(t *testing.T) {
		t.Helper()
		Check(t, property)
	}
}
