//go:build integration && unix

// Package processes tests guarantee 9 on each long-running process: an acknowledged message survives one server of three, and work resumes
// within 45 s. The checks are in outage_test.go, their verdicts in traffic_test.go, and each path_*_test.go starts some of the processes.
//
// A verdict must not depend on which server a client or an election happens to pick. So each process reaches the first server through a
// load balancer, and all leaders are moved there before a fault.
package processes

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
)

// process is the harness of one path.
type process struct {
	path     string
	balancer *balancer // only this process connects to it
	jobs     []*job
	working  rig.ShellJob
	another  func() rig.ShellJob // starts a further copy, and does not wait for it
	output   func() string       // of a process that has no working copy
	probes   map[string]string   // the address of --metrics, by the name of the command
	faults   []string            // the violations that were seen during the last fault
}

// job is one kind of work that needs a process.
type job struct {
	name string // a plural, such as "posts"
	// do makes one request that contains id. It returns nil if the request is acknowledged, and errNotExecuted if the answer says that it
	// is safe to repeat.
	do func(ctx context.Context, id string) error
	// effects lists what was stored or executed, without asking the process. It is nil for work that leaves nothing behind.
	effects func() []string

	answers map[string]error // by id
}

func (p *process) log() string {
	if p.output != nil {
		return p.output()
	}
	return p.working.Output()
}

func (p *process) silences() int { return strings.Count(p.log(), "has been silent") }

var errNotExecuted = errors.New("not executed")

const (
	onAgent    = "agent, mcp"
	onEndpoint = "serve"
	onServices = "services"
	onPlane    = "plane, evictor"
	onHost     = "plane --all"
	onCallout  = "callout"
	onAEP      = "AEP"
	onCBQS     = "CBQS"
)

// deployment is processes that share their servers. A cluster for each check and path would take three times the processor time.
type deployment struct {
	name  string
	paths []string
	start func(*testing.T, setup) *cluster
}

var deployments = []deployment{
	{"Cotal", []string{onAgent, onEndpoint, onServices, onPlane}, startCotal},
	{"host", []string{onHost}, startHost},
	{"callout", []string{onCallout}, startCallout},
	{"AEP", []string{onAEP}, startAEP},
	{"CBQS", []string{onCBQS}, startCBQS},
}

type setup struct {
	servers     int
	peerServer  int           // where the test's own Cotal client connects, counted from 0
	standby     bool          // a second copy of the services waits on a server that is not lost
	authTimeout time.Duration // how long an eviction waits for logins; the default if 0
}

// scenario is faults that happen to one deployment, one after another.
type scenario struct {
	name   string
	setup  setup
	checks []check
}

// check is a fault after which the guarantee must hold. Its reasons and gaps are those of a [guarantee.Check].
type check struct {
	name                string
	fault               func(*cluster, []*process)
	inARow              int           // the successful requests that show that work has resumed
	wait                time.Duration // for one request; requestWait if 0
	names               bool          // each process must name the first server as silent
	keepsConnections    bool          // no process may take its server for silent
	notApplicable, gaps guarantee.ByPath
}

func (k check) appliesTo(path string) bool { return k.notApplicable[path] == "" }

// TestOutages has the subtests SCENARIO/DEPLOYMENT/CHECK/PATH.
func TestOutages(t *testing.T) {
	t.Parallel()
	for _, s := range append(scenarios, split) {
		for _, d := range deployments {
			applies := func(k check) bool { return slices.ContainsFunc(d.paths, k.appliesTo) }
			if !slices.ContainsFunc(s.checks, applies) {
				continue
			}
			t.Run(s.name+"/"+d.name, func(t *testing.T) {
				t.Parallel()
				c := d.start(t, s.setup)
				for _, k := range s.checks {
					if applies(k) && !t.Failed() {
						k.run(c, d.paths)
					}
				}
			})
		}
	}
}

func (k check) run(c *cluster, paths []string) {
	var affected []*process
	for _, path := range paths {
		if k.appliesTo(path) {
			affected = append(affected, c.processes[path])
			c.wantWorking(c.processes[path])
		}
	}
	silences := map[*process]int{}
	for _, p := range affected {
		silences[p] = p.silences()
	}
	k.fault(c, affected)
	violations := k.watch(c, affected)
	for _, p := range affected {
		p.balancer.delay.Store(0)
		found := slices.Concat(p.faults, violations[p.path], p.wrongEffects())
		p.faults = nil
		named := strings.Contains(p.log(), "server "+c.servers[0].Name()+" at ")
		if k.names && !named {
			found = append(found, "the process does not name the silent server")
		}
		if k.keepsConnections && p.silences() > silences[p] {
			found = append(found, "the process leaves a server that answers")
		}
		c.T.Run(k.name+"/"+p.path, func(t *testing.T) {
			judged := &guarantee.T{T: t}
			if gap := k.gaps[p.path]; gap != "" {
				judged = guarantee.KnownGap(t, gap)
			}
			for _, violation := range found {
				judged.Violated("%s", violation)
			}
		})
	}
}

func TestPage(t *testing.T) {
	var paths []guarantee.Path[*process]
	for _, d := range deployments {
		for _, name := range d.paths {
			paths = append(paths, guarantee.Path[*process]{Name: name})
		}
	}
	suite := guarantee.Suite[*process]{Name: "9 work resumes"}
	for _, s := range scenarios {
		for _, k := range s.checks {
			suite.Checks = append(suite.Checks, guarantee.Check[*process]{Name: k.name, NotApplicable: k.notApplicable, Gaps: k.gaps})
		}
	}
	probes := guarantee.Suite[*process]{Name: "9 not ready if cut off"}
	for _, k := range split.checks {
		probes.Checks = append(probes.Checks, guarantee.Check[*process]{Name: k.name, NotApplicable: k.notApplicable, Gaps: k.gaps})
	}
	guarantee.CheckPage(t, "Processes", paths, suite, probes)
}
