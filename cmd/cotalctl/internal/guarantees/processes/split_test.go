//go:build integration && unix

package processes

import (
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const (
	unreadyWithin = 30 * time.Second
	staysUnready  = 15 * time.Second // how long that is watched

	noProbes = "has no probes"
)

// split freezes the majority. To the first server and to the processes, that is a network which drops their packets.
var split = scenario{"split", setup{servers: 3}, []check{
	inMinority(toMajority((*natstest.Process).Freeze), toMajority((*natstest.Process).Thaw)),
}}

func toMajority(do func(*natstest.Process)) func(*cluster) {
	return func(c *cluster) {
		for _, s := range c.servers[1:] {
			do(s)
		}
	}
}

// inMinority leaves the processes only their own server for a while. That server has had all leaders, and so answers reads the longest.
// The processes get no work meanwhile, so no failed request tells them.
func inMinority(cut, heal func(*cluster)) check {
	fault := func(c *cluster, processes []*process) {
		c.gatherLeaders()
		c.followProbes(processes, c.becomesReady)
		cut(c)
		c.followProbes(processes, c.becomesUnready)
		heal(c)
		c.followProbes(processes, c.becomesReady)
	}
	return check{name: "server in the minority", fault: fault, inARow: 3, notApplicable: guarantee.ByPath{onAgent: noProbes, onEndpoint: noProbes}}
}

// followProbes follows the probes of all commands at once. follow returns a violation, or "".
func (c *cluster) followProbes(processes []*process, follow func(name, address string, since stopwatch) string) {
	since := c.startStopwatch()
	var mu sync.Mutex
	var following sync.WaitGroup
	for _, p := range processes {
		for name, address := range p.probes {
			following.Go(func() {
				violation := follow(name, address, since)
				mu.Lock()
				defer mu.Unlock()
				if violation != "" {
					p.faults = append(p.faults, name+": "+violation)
				}
			})
		}
	}
	following.Wait()
}

// readiness returns the status of /readyz. It fails unless the process runs, and calls itself healthy: a restart would not help it.
func readiness(address string) (status int, err error) {
	client := http.Client{Timeout: natstest.Patience}
	for _, probe := range []string{"/healthz", "/readyz"} {
		response, err := client.Get("http://" + address + probe)
		if err != nil {
			return 0, fmt.Errorf("the process has exited, or does not answer: %w", err)
		}
		response.Body.Close()
		status = response.StatusCode
		unready := probe == "/readyz" && status == http.StatusServiceUnavailable
		if status != http.StatusOK && !unready {
			return 0, fmt.Errorf("%s answers %d", probe, status)
		}
	}
	return status, nil
}

// excused returns the time so far, less the longest wait of a process for a processor.
func (s stopwatch) excused() time.Duration {
	longest, _ := s.waits()
	return s.elapsed() - min(longest, mostExcused)
}

func (c *cluster) becomesUnready(name, address string, since stopwatch) string {
	var lastReady time.Duration
	for pace := time.Tick(pollEvery); since.elapsed() < max(lastReady, unreadyWithin)+staysUnready; <-pace {
		asked := since.elapsed()
		late := since.excused() > unreadyWithin
		status, err := readiness(address)
		switch {
		case err != nil:
			return fmt.Sprintf("%v after the cut, %v", asked.Round(time.Second), err)
		case status == http.StatusOK && late:
			return fmt.Sprintf("/readyz answers 200, %v after the cut", asked.Round(time.Second))
		case status == http.StatusOK:
			lastReady = asked
		}
	}
	c.Logf("%s is last ready %.1f s after the cut", name, lastReady.Seconds())
	return ""
}

func (c *cluster) becomesReady(name, address string, since stopwatch) string {
	for pace := time.Tick(pollEvery); since.excused() < resumeWithin; <-pace {
		status, err := readiness(address)
		if err != nil {
			return fmt.Sprint("with all servers, ", err)
		}
		if status == http.StatusOK {
			c.Logf("%s is ready after %.1f s", name, since.elapsed().Seconds())
			return ""
		}
	}
	return fmt.Sprintf("/readyz answers 503 for %v, although all servers are there", resumeWithin)
}
