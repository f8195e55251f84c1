//go:build integration && long

package layouts

import "testing"

// TestLongStartedLayouts is TestStartedLayouts for 20 larger layouts.
func TestLongStartedLayouts(t *testing.T) {
	t.Parallel()
	runLayouts(t, 1, 11, 7)
}
