//go:build integration

// Package change applies drawn changes of a policy to each target, and compares what the servers then do with a model.
package change

import (
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
)

func TestMain(m *testing.M) { rig.Main(m) }
