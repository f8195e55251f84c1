//go:build integration

package fitness

import (
	"runtime/debug"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
)

// The Makefile's GOGC would raise the peak memory of this process. The kernel also counts that for its children, and
// TestDoctorRepliesThatNeverEnd limits theirs.
func TestMain(m *testing.M) {
	debug.SetGCPercent(100)
	rig.Main(m)
}
