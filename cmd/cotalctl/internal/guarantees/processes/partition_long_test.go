//go:build integration && long && linux

package processes

import (
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestLongPartitions gives each server a network namespace, and drops the packets between them. Both sides keep running, so the majority
// elects leaders and the minority comes back with an old state. It has the subtests SIDE/DEPLOYMENT.
func TestLongPartitions(t *testing.T) {
	t.Parallel()
	sides := map[string]func(*natstest.Network) []check{"minority": minoritySide, "majority": majoritySide}
	for side, checks := range sides {
		for _, d := range deployments {
			t.Run(side+"/"+d.name, func(t *testing.T) {
				t.Parallel()
				natstest.InNetwork(t, func(network *natstest.Network) {
					c := d.start(t, setup{servers: 3, peerServer: 1, standby: side == "majority"})
					for _, k := range checks(network) {
						if !t.Failed() {
							k.run(c, d.paths)
						}
					}
				})
			})
		}
	}
}

func minoritySide(network *natstest.Network) []check {
	return []check{inMinority(func(*cluster) { network.Split(1, 2) }, func(*cluster) { network.Heal() })}
}

// majoritySide takes away the server that has the connections of the processes and all leaders, and then lets it return.
func majoritySide(network *natstest.Network) []check {
	cut := func(c *cluster, processes []*process) {
		loseServer(func(*natstest.Process) { network.Split(0) })(c, processes)
	}
	heal := func(c *cluster, processes []*process) {
		network.Heal()
		natstest.AwaitReady(c.T, c.servers)
		c.followProbes(processes, c.becomesReady)
	}
	return []check{
		{name: "server beyond a partition", fault: cut, inARow: inARowAfterSilence, names: true},
		{name: "healed partition", fault: heal, inARow: inARowAfterSilence},
	}
}
