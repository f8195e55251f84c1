//go:build integration && long

package commit_test

import "testing"

func TestLongServicesStopped(t *testing.T) {
	for _, servers := range []int{1, 3} {
		for _, freeze := range []bool{false, true} {
			together(t, breakServices, servers, freeze, "effect", "pool", "goal", "expiry", "resume", "cancel")
		}
	}
}

func TestLongInstanceStopped(t *testing.T) {
	for _, servers := range []int{1, 3} {
		together(t, breakInstance, servers, false, "effect", "pool", "expiry", "resume", "cancel")
		together(t, breakInstance, servers, true, "effect", "pool", "expiry")
	}
}
