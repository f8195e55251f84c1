//go:build integration

// Package routes sends messages through drawn policies on a real server, and checks that the tools foresaw where they arrive.
package routes

import (
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
)

func TestMain(m *testing.M) { rig.Main(m) }
