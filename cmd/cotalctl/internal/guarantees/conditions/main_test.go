//go:build integration && unix

// Package conditions checks the table of docs/reference/conditions.md against whole commands and real servers.
//
// states_test.go brings a deployment into each condition, kinds_test.go has a command of each kind, and table_test.go runs each pair.
package conditions

import (
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
)

func TestMain(m *testing.M) { rig.Main(m) }
