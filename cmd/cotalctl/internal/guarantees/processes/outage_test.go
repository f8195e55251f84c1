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
	{"freeze", setup{servers: 3, peerServer: 1, standby: true}, []check{silentServer}},
	{"relay", setup{servers: 3, peerServer: 1}, []check{slowLink, cutLink}},            // after a cut, a process may bypass its relay
	{"crash", setup{servers: 1, authTimeout: 11 * time.Second}, []check{slowTakeover}}, // the lease of the services lasts 10 s
}

const (
	noLease    = "takes no lease"
	noEviction = "evicts no earlier copy"

	// inARowAfterSilence makes it one in a million that a check passes while every second request of a queue group is lost.
	inARowAfterSilence = 20
)

var stalledReplicas = check{name: "stalled replicas", fault: stallReplicas, inARow: 3}

var deadServer = check{name: "dead server", fault: loseServer((*natstest.Process).Kill), inARow: 3}

// takeoverInOutage follows deadServer. It is what happens when a machine with a server and a process fails.
var takeoverInOutage = check{
	name:          "takeover in an outage",
	fault:         crashInOutage,
	inARow:        3,
	notApplicable: guarantee.ByPath{onAgent: noLease, onEndpoint: noLease, onCallout: noLease, onAEP: noLease},
}

var silentServer = check{name: "silent server", fault: loseServer((*natstest.Process).Freeze), inARow: inARowAfterSilence, names: true}

// slowLink waits longer for a request, because an action takes many round trips.
var slowLink = check{name: "slow link", fault: delayLinks, inARow: 2, wait: resumeWithin, keepsConnections: true}

var cutLink = check{name: "cut link", fault: cutLinks, inARow: inARowAfterSilence}

var slowTakeover = check{
	name:          "slow takeover",
	fault:         crash,
	inARow:        3,
	notApplicable: guarantee.ByPath{onAgent: noLease, onEndpoint: noLease, onCallout: noLease, onAEP: noLease, onCBQS: noEviction},
}

// loseServer takes away the server that has the connections of the processes and all leaders.
func loseServer(lose func(*natstest.Process)) func(*cluster, []*process) {
	return func(c *cluster, processes []*process) {
		c.gatherLeaders()
		c.redirect(processes)
		lose(c.servers[0])
	}
}

// redirect sends new connections to the second server.
func (c *cluster) redirect(processes []*process) {
	for _, p := range processes {
		p.balancer.switchTo(c.servers[1])
		if p.balancer.leftBehind() == 0 {
			c.Fatalf("%s is not connected to the first server", p.path)
		}
	}
}

func delayLinks(_ *cluster, processes []*process) {
	for _, p := range processes {
		p.balancer.delay.Store(int64(300 * time.Millisecond))
	}
}

// cutLinks leaves the first server running, so it learns of the loss only from its own pings.
func cutLinks(c *cluster, processes []*process) {
	c.redirect(processes)
	for _, p := range processes {
		p.balancer.cut.Store(c.servers[0])
	}
}

// crashInOutage removes the lost server if the processes are Cotal's, whose takeovers need every server (§13.1). It does so with the
// doctor's command, and only after each process has named that server.
func crashInOutage(c *cluster, processes []*process) {
	crash(c, processes)
	if !c.needsEveryServer {
		return
	}
	lost := c.servers[0].Name()
	for _, p := range processes {
		if p.path != onServices { // they wait for the plane
			c.Await(`\b`+lost+`\b`, p.working.Output)
		}
	}
	doctor := c.Start("cotalctl doctor --server " + c.bystander)
	c.Await(`cotalctl mint --repair servers.* server cluster peer-remove `+lost, doctor.Output)
	c.removePeer(lost)
	if p := c.processes[onPlane]; p != nil { // it has exited, and its supervisor tries again
		_ = p.working.Wait()
		p.working = p.another()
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
