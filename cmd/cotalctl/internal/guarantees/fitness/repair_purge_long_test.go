//go:build integration && long

package fitness

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// TestPurgeNeedsEveryServer is long, because the command waits 15 s for the missing server.
func TestPurgeNeedsEveryServer(t *testing.T) {
	t.Parallel()
	c := startPolicyCluster(t, false)
	file := filepath.Join(t.TempDir(), "purge.creds")
	gone := must.Get(must.Get(nkeys.CreateAccount()).PublicKey())
	purge := c.args("mint", "--repair", "purge", "--account", gone, "-o", file)
	c.Stop(2)
	rig.WantText(t, 3, purge, "a server may be missing, and it may still have account "+gone, "names under D001")
	if _, err := os.Stat(file); err == nil {
		t.Error("the refused command has written a credential")
	}

	c.Start(2)
	c.AwaitReady()
	rig.WantText(t, 0, purge, "nats server account purge "+gone)
}
