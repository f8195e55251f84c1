//go:build integration

// Package slips draws histories of a pipeline with forgotten flags, old jobs and restores, and compares real logins with a model.
package slips

import (
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
)

func TestMain(m *testing.M) { rig.Main(m) }
