//go:build integration

// Package replicas draws operations on the streams of a sound cluster, and checks that nothing says that their replicas differ.
package replicas

import (
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
)

func TestMain(m *testing.M) { rig.Main(m) }
