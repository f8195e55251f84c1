//go:build integration && long

package cotal_test

import "testing"

func TestLongMintsAgainstAFreeze(t *testing.T) {
	if released, lost := runRaces(t, 1000, 100); released == 0 || lost == 0 {
		t.Error("the freeze never fell among the mints")
	}
}
