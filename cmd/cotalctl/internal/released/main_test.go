//go:build integration

// Package released runs the program on the data and the scripts of each released version, which are in testdata/released.
package released

import (
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
)

func TestMain(m *testing.M) { rig.Main(m) }
