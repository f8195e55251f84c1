//go:build integration

package delivery

import "testing"

// LimitWaiting lowers maxWaiting for a test that does not run in parallel.
func LimitWaiting(t *testing.T, limit uint64) {
	before := maxWaiting
	maxWaiting = limit
	t.Cleanup(func() { maxWaiting = before })
}
