//go:build integration

// Package layouts draws routes and gateways, and checks the audit's verdict on them against what real servers count and do.
package layouts

import (
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
)

func TestMain(m *testing.M) { rig.Main(m) }
