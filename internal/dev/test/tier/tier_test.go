//go:build integration

package tier

import "testing"

// If Go kept the tags from a test's binary, make soak would silently run samples.
func TestTagsAreSeen(t *testing.T) {
	for tag, want := range map[string]bool{"integration": true, "integ": false} {
		if got := hasTag(tag); got != want {
			t.Errorf("%s: got %t, want %t", tag, got, want)
		}
	}
}
