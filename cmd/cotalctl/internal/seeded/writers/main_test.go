//go:build integration

// Package writers plays drawn histories of commands that write the same accounts, and fixed cases on the same servers.
package writers

import (
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
)

func TestMain(m *testing.M) { rig.Main(m) }
