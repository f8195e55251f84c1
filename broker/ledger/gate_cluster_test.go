//go:build integration

package ledger_test

import (
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestLongFreezeOnThreeServers(t *testing.T) {
	raceFreeze(rigOn(t, natstest.StartCluster(t, 3)[0], 3), 20)
}
