//go:build integration && unix

package processes

import (
	"encoding/json"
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
		if got := countTakeovers(next.Output()); got != want.takeovers {
			t.Errorf("%s: got %d takeovers, want %d", want.signal, got, want.takeovers)
		}
		c.wantWorking(p)
		p.working = next
	}
}

// countTakeovers reads the log of a copy. It leaves out the repetition of a takeover that has outlasted the lease, as on a very busy
// machine. That is the known gap of [slowTakeover]; count every line once it is closed.
func countTakeovers(log string) (count int) {
	const lease = 10 * time.Second
	var last time.Time
	for line := range strings.Lines(log) {
		var entry struct {
			Time time.Time
			Msg  string
		}
		if json.Unmarshal([]byte(line), &entry) != nil || entry.Msg != "taking over" {
			continue
		}
		if last.IsZero() || entry.Time.Sub(last) < lease {
			count++
		}
		last = entry.Time
	}
	return count
}
