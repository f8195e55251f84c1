//go:build integration && unix

package processes

import (
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

var scenarios = []scenario{
	{"kill", setup{servers: 3}, []check{stalledReplicas, deadServer, takeoverInOutage}},
	{"freeze", setup{servers: 3, peerServer: 1}, []check{silentServer}},
	{"crash", setup{servers: 1, authTimeout: 11 * time.Second}, []check{slowTakeover}}, // the lease of the services lasts 10 s
}

const (
	noLease    = "takes no lease"
	noEviction = "evicts no earlier copy"
)

var stalledReplicas = check{
	name:   "stalled replicas",
	fault:  stallReplicas,
	inARow: 3,
	gaps:   guarantee.ByPath{onAgent: `take effect after the answer not executed: .*\(10158\)`},
}

var deadServer = check{
	name:   "dead server",
	fault:  loseServer((*natstest.Process).Kill),
	inARow: 3,
	gaps:   guarantee.ByPath{onAgent: `^direct messages do not resume`}, // their durable has one replica
}

// takeoverInOutage follows deadServer. It is what happens when a machine with a server and a process fails.
var takeoverInOutage = check{
	name:          "takeover in an outage",
	fault:         crash,
	inARow:        3,
	notApplicable: guarantee.ByPath{onAgent: noLease, onEndpoint: noLease, onCallout: noLease, onAEP: noLease},
	// The evictor needs every server to prove that the earlier copy is gone.
	gaps: guarantee.ByPath{
		onServices: `^(reads|actions) do not resume`,
		onPlane:    `^(tokens|logins) do not resume`,
		onHost:     `^(tokens|logins|reads|actions) do not resume`,
	},
}

var silentServer = check{
	name:   "silent server",
	fault:  loseServer((*natstest.Process).Freeze),
	inARow: 20, // if every second request is lost, the chance of that is one in a million
	gaps: guarantee.ByPath{
		onAgent:    staysConnected,
		onEndpoint: staysConnected,
		onCBQS:     staysConnected,
		// These leave. But the other servers keep their routes to the silent one for at least a minute, and meanwhile send it a share of
		// the requests for a queue group. The services need such requests to log in, so they may not get back at all.
		onCallout:  `^logins resume only in part`,
		onPlane:    `^logins (do not resume|resume only in part)`,
		onServices: `^(reads|actions) (do not resume|resume only in part)`,
		onHost:     `^(logins|reads|actions) (do not resume|resume only in part)`,
	},
}

var slowTakeover = check{
	name:          "slow takeover",
	fault:         crash,
	inARow:        3,
	notApplicable: guarantee.ByPath{onAgent: noLease, onEndpoint: noLease, onCallout: noLease, onAEP: noLease, onCBQS: noEviction},
	gaps:          guarantee.ByPath{onServices: `^(reads|actions) do not resume`, onHost: `^(reads|actions) do not resume`},
}

// loseServer takes away the server that has the connections of the processes and all leaders.
func loseServer(lose func(*natstest.Process)) func(*cluster, []*process) {
	return func(c *cluster, processes []*process) {
		c.gatherLeaders()
		for _, p := range processes {
			p.balancer.switchTo(c.servers[1])
			if p.balancer.leftBehind() == 0 {
				c.Fatalf("%s is not connected to the first server", p.path)
			}
		}
		lose(c.servers[0])
	}
}

// stallReplicas lets the leaders take requests that they cannot commit until the clients have sent them again.
func stallReplicas(c *cluster, processes []*process) {
	const stall = 3 * time.Second // a client repeats a request after 1 or 2 s, and a follower may start an election after 4 s
	c.gatherLeaders()
	for _, p := range processes {
		c.wantWorking(p) // with the new leaders
	}
	for _, follower := range c.servers[1:] {
		follower.Freeze()
	}
	var requests sync.WaitGroup
	defer requests.Wait()
	for _, p := range processes {
		for _, j := range p.jobs {
			requests.Go(func() { _ = j.requestWithin(c.Context(), stall+requestWait) }) // the job remembers the answer
		}
	}
	time.Sleep(stall) // this is the fault itself
	for _, follower := range c.servers[1:] {
		follower.Thaw()
	}
}

// crash kills the processes and starts them again, as a supervisor does.
func crash(c *cluster, processes []*process) {
	for _, p := range processes {
		c.OK(p.working.Process.Kill())
		_ = p.working.Wait() // it reports the kill
	}
	for _, p := range processes {
		p.working = p.another()
	}
}
