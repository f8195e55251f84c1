//go:build integration && unix

package processes

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cbqstest"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
	"github.com/cotalctl/cotalctl/internal/proto/cbqs/cbqsd"
)

// faultyJob does what its record says, until the file "mended" exists.
const faultyJob = `read -r kind
echo $CBQS_SEQUENCE >>begun
[ -e mended ] || case $kind in
	fails) exit 1;;
	kills) kill -KILL $PPID; exit 1;;
	flaky) [ -e tried$CBQS_SEQUENCE ] || { : >tried$CBQS_SEQUENCE; exit 1; };;
esac
echo $CBQS_SEQUENCE >>handled`

// Whatever happens to the workers and the broker, each record is handled or listed as given up.
func TestCBQSDyingWorkers(t *testing.T) {
	t.Parallel()
	records := rig.Sized(150, 10_000)
	rounds := rig.Sized(6, 90)
	random := newKillRandom("workers", 0)
	crew := newCBQSCrew(t)
	crew.run(0, "group create --visibility 1s --max-attempts 2")
	hopeless := crew.appendJobs(records, random)
	for round := range rounds {
		crew.await("more jobs", func() bool { return len(crew.logged("begun")) > records*round/rounds })
		signal := []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL}[round%2]
		if round%3 == 2 {
			natstest.OK(t, crew.serve.cmd.Process.Signal(signal))
			_ = crew.serve.cmd.Wait()
			crew.startBroker()
		} else {
			_ = crew.workers[random.IntN(len(crew.workers))].Process.Signal(signal) // its job may have killed it
		}
	}
	crew.await("an empty group", crew.idle)

	listed, handled, begun := crew.givenUp(), crew.logged("handled"), crew.logged("begun")
	crew.hasAll("handled or listed", slices.Concat(listed, handled), records)
	for i := 2; i < len(begun); i++ {
		if begun[i] == begun[i-2] {
			t.Errorf("record %d had more than two jobs", begun[i])
		}
	}
	// Any other record needs a fault during one of its jobs to be given up.
	if most := hopeless + rounds*len(crew.workers); len(listed) < hopeless || len(listed) > most {
		t.Errorf("%d records are given up, want %d to %d", len(listed), hopeless, most)
	}
	distinct := len(slices.Compact(slices.Clone(handled)))
	t.Logf("seed %d: %d records, %d jobs, %d handled (%d twice), %d listed (%d could never succeed), %d restarts; workers ended: %v",
		tier.Seed(), records, len(begun), distinct, len(handled)-distinct, len(listed), hopeless, rounds/3, crew.ends)

	natstest.OK(t, os.WriteFile(filepath.Join(crew.dir, "mended"), nil, 0o600))
	crew.run(0, "group update 1 --visibility 10s")
	if got := crew.run(0, "group redeliver 1"); got != fmt.Sprintln(len(listed)) {
		t.Errorf("redeliver has printed %q, want %d", got, len(listed))
	}
	crew.await("an empty group", crew.idle)
	crew.hasAll("handled in the end", crew.logged("handled"), records)
	if left := crew.givenUp(); left != nil {
		t.Errorf("still given up: %v", left)
	}
}

// cbqsCrew is a broker and workers, each in a process. It replaces the workers that end.
type cbqsCrew struct {
	*cbqsUser
	serve   *cbqsProcess
	workers [4]*cbqsCommand
	vacant  chan int // indexes of workers
	ends    map[string]int
}

func newCBQSCrew(t *testing.T) *cbqsCrew {
	space := newCBQSSpace(t, cbqstest.Options{})
	c := &cbqsCrew{ends: map[string]int{}}
	c.serve = &cbqsProcess{provider: &cbqsProvider{t: t, space: space}, address: fmt.Sprint("127.0.0.1:", natstest.FreePorts(t, 1)[0])}
	c.cbqsUser = newCBQSUser(t, space, &cbqstest.Instance{Instance: &cbqsd.Instance{Endpoint: c.serve.endpoint()}})
	t.Cleanup(c.serve.kill)
	c.startBroker()
	c.vacant = make(chan int, len(c.workers))
	for i := range c.workers {
		c.vacant <- i
	}
	return c
}

func (c *cbqsCrew) startBroker() {
	c.serve.start()
	natstest.Until(c, "a writer", func() bool { return c.serve.role.Load() == "writer" })
}

// appendJobs returns how many of the records can never succeed.
func (c *cbqsCrew) appendJobs(records int, random killRandom) (hopeless int) {
	kinds := slices.Repeat([]string{"fails", "fails", "kills", "flaky", "flaky", "flaky"}, records/100)
	hopeless = len(kinds) / 2
	kinds = append(kinds, slices.Repeat([]string{"works"}, records-len(kinds))...)
	random.Shuffle(records, func(i, j int) { kinds[i], kinds[j] = kinds[j], kinds[i] })
	var notes strings.Builder
	code := root.Run(c.args("append"), strings.NewReader(strings.Join(kinds, "\n")), io.Discard, &notes)
	c.ended("append", code, notes.String(), 0)
	return hopeless
}

func (c *cbqsCrew) await(what string, done func() bool) {
	natstest.Until(c, what, func() bool {
		for range len(c.vacant) {
			c.replace(<-c.vacant)
		}
		return done()
	})
}

func (c *cbqsCrew) replace(i int) {
	if old := c.workers[i]; old != nil {
		end, notes := old.ProcessState.String(), old.stderr.String()
		c.ends[end]++
		reported := end == "exit status 3" && strings.Contains(notes, "deliveries not acknowledged")
		if old.ProcessState.ExitCode() > 0 && !reported {
			c.Errorf("a worker has ended with %s:\n%s", end, notes)
		}
	}
	worker := c.work("--follow", faultyJob)
	c.workers[i] = worker
	go func() {
		_ = worker.Wait()
		c.vacant <- i
	}()
	worker.awaitNote("following")
}

func (c *cbqsCrew) idle() bool {
	var b struct{ Waiting, Leased, Resting int }
	natstest.OK(c, json.Unmarshal([]byte(c.run(0, "group show 1 -o json")), &b))
	return b.Waiting+b.Leased+b.Resting == 0
}

// logged returns the sorted sequences that the jobs have written to a file.
func (c *cbqsCrew) logged(file string) []uint64 {
	text, _ := os.ReadFile(filepath.Join(c.dir, file)) // the first job creates it
	return c.printed(string(text))
}

func (c *cbqsCrew) hasAll(what string, got []uint64, records int) {
	var want []uint64
	for i := range uint64(records) {
		want = append(want, i+1)
	}
	slices.Sort(got)
	if diff := cmp.Diff(want, slices.Compact(got)); diff != "" {
		c.Errorf("the records that are %s (-want +got):\n%s", what, diff)
	}
}
