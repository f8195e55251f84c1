//go:build integration && unix

package processes

import (
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
)

// TestAEPWaitsForASilentServer starts an instance while its server is frozen. The kernel still accepts the connection.
func TestAEPWaitsForASilentServer(t *testing.T) {
	t.Parallel()
	space := aeptest.New(t, aeptest.Options{Processes: true})
	c := newCluster(t, space.Dir, space.Processes)
	address := freeAddress(t)
	c.servers[0].Freeze()
	instance := c.spawn("aep serve logins.yaml --listen " + address + " --server " + c.bystander)
	first := c.Await("waiting for a server|cotalctl: error", instance.Output)
	if strings.Contains(first, "error") {
		t.Fatal("the instance has given up")
	}
	c.servers[0].Thaw()
	c.Await("http://"+address, instance.Output)
}
