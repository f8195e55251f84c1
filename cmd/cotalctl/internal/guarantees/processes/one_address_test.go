//go:build integration && unix

package processes

import (
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestPlaneWithOneAddress has no load balancer. The plane restarts, and knows the other servers only from its earlier connections.
func TestPlaneWithOneAddress(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(*natstest.Process){"killed": (*natstest.Process).Kill, "frozen": (*natstest.Process).Freeze} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCotalSpace(t, setup{servers: 3, peerServer: 1})
			c.Run("cotalctl plane enable main")
			c.Exchange += "/spaces/main"
			p := c.add(onHost)
			p.working = c.spawn("plane serve --all --exchange " + c.exchange + " --server " + c.servers[0].URL())
			c.Await(`"msg":"serving"`, p.working.Output)
			p.jobs = c.jobsOfPlane()
			c.wantWorking(p)
			lose(c.servers[0])
			c.Await(`"msg":"not serving"`, p.working.Output)
			c.wantWorking(p)
		})
	}
}
