//go:build integration && unix

package processes

import (
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestHandOverTimes holds the services to the table "Failover" of docs/services.md: the times, and one takeover at most.
// It is not parallel, because the clusters of the other tests would leave little of its time to judge.
func TestHandOverTimes(t *testing.T) {
	c := newCotalSpace(t, setup{servers: 1})
	c.startPlane()
	p := c.startServices()
	c.serve(actionEndpoint, "--action build", c.bystander)
	p.jobs = c.jobsOfServices(c.peer("--call " + actionEndpoint))
	c.wantWorking(p)
	for _, want := range []struct {
		signal    syscall.Signal
		within    time.Duration
		takeovers int
	}{{syscall.SIGTERM, 3 * time.Second, 0}, {syscall.SIGKILL, 15 * time.Second, 1}, {syscall.SIGSTOP, 15 * time.Second, 1}} {
		next := p.another()
		c.Await(`"msg":"waiting"`, next.Output)
		since := c.startStopwatch()
		c.OK(p.working.Process.Signal(want.signal))
		c.Await(`"msg":"working"`, next.Output)
		took := since.elapsed()
		_, excused := since.waits()
		t.Logf("%s: the next copy works after %v, and the processes have waited %v for a processor", want.signal, took, excused)
		if took-excused > want.within {
			t.Errorf("%s: want at most %v without that wait", want.signal, want.within)
		}
		if got := strings.Count(next.Output(), `"msg":"taking over"`); got != want.takeovers {
			t.Errorf("%s: got %d takeovers, want %d", want.signal, got, want.takeovers)
		}
		c.wantWorking(p)
		p.working = next
	}
}
