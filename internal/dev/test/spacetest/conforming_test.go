//go:build integration

package spacetest_test

import (
	"testing"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/spacetest"
)

// bodies maps a profile to its live test, in which the profile's own operation must succeed and a neighbour's must be refused. The tests
// share a space, so each uses its own names.
type bodies map[string]func(*testing.T, *spacetest.Space)

// conforming has one test per profile, including those that must run later. The tests in last leave the space unusable.
var (
	conforming = []bodies{authPath, callers, controlSurface, host, probes, retirement, runs, sentinels, serving, system}
	later      = []bodies{authRail, planeHelpers}
	last       = []bodies{callouts}
)

// TestConforming tests every profile on one server, in every topology.
func TestConforming(t *testing.T) {
	t.Parallel()
	topologies(t, conform)
}

// TestConformingCluster does the same on three servers.
func TestConformingCluster(t *testing.T) {
	t.Parallel()
	topologiesOnCluster(t, conform)
}

// conform runs every profile's test once, and fails for a profile that has none.
func conform(t *testing.T, s *spacetest.Space) {
	ran := map[string]bool{}
	for _, stage := range [][]bodies{conforming, later, last} {
		t.Run("profiles", func(t *testing.T) {
			for _, family := range stage {
				for _, profile := range sorted.Keys(family) {
					if ran[profile] {
						t.Errorf("%s has two bodies", profile)
					}
					ran[profile] = true
					t.Run(profile, func(t *testing.T) {
						t.Parallel()
						family[profile](t, s)
					})
				}
			}
		})
	}
	for _, profile := range sorted.Keys(s.Contract.Profiles) {
		if !ran[profile] {
			t.Errorf("profile %s has no body, want its conforming operation", profile)
		}
	}
}
