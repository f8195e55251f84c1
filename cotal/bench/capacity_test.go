package bench

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"iter"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/timing"
)

var (
	sizes = flag.String("sizes", "1:1x2,10x10,100x100 1:1x1000 3:1x2,10x100,30x100",
		"brokers to measure, each as SERVERS:SPACESxAGENTS,… with sizes that grow; clusters last")
	idle = flag.Duration("idle", 3*time.Second, "how long a broker rests, and how long its idle CPU is then watched")
)

// samples is how many of the last spaces and agents of a size are made alone, and timed.
const samples = 3

const capacityText = `The brokers are stock nats-server processes with newly provisioned spaces of cotal-v0.5. Each agent has its two durable consumers and its
record. The streams are nearly empty, and no agent, plane or service is connected. With three servers, each stream has three replicas, and
memory, CPU and disk are totals of all three. [Scale](scale.md) explains how to choose a size.

- Memory is the resident size after all spaces and agents have been added. 100 % CPU is one processor.
- A clean stop lasts from SIGTERM until all servers have exited. The following start lasts until /healthz succeeds on every server.
- "One more space" and "one more agent" are the median time to add each of the last three. They exclude the startup of a cotalctl process.
- A direct message passes through the stream and the receiver's durable consumer. The last column times the same message on a broker that has
  only one space with two agents.

| servers | spaces | agents in each | memory, MB | idle CPU, % | disk, MB | start, s | clean stop, s | one more space, ms | one more agent, ms | direct message, p50, µs | on an empty broker |
|---:|---:|---:|---:|---:|---:|---:|---:|---:|---:|---:|---:|
`

// size is a row of the table.
type size struct {
	servers, spaces, agents int
	memory, cpu, disk       float64
	start, stop             time.Duration
	oneSpace, oneAgent      []float64 // in milliseconds
	message, messageAlone   float64
}

func (s size) String() string {
	median := func(ms []float64) string {
		if len(ms) == 0 {
			return "–"
		}
		return fmt.Sprintf("%.0f", timing.Median(ms))
	}
	return fmt.Sprintf("| %d | %d | %d | %.0f | %.0f | %.0f | %.1f | %.1f | %s | %s | %.0f | %.0f |\n", s.servers, s.spaces, s.agents,
		s.memory, s.cpu, s.disk, s.start.Seconds(), s.stop.Seconds(), median(s.oneSpace), median(s.oneAgent), s.message, s.messageAlone)
}

func parseSizes(t *testing.T) (brokers [][]*size) {
	for word := range strings.FieldsSeq(*sizes) {
		servers, list, _ := strings.Cut(word, ":")
		var steps []*size
		last := size{spaces: 1, agents: 2}
		for step := range strings.SplitSeq(list, ",") {
			var s size
			_, err := fmt.Sscanf(servers+":"+step, "%d:%dx%d", &s.servers, &s.spaces, &s.agents)
			if err != nil || s.servers < 1 || s.spaces < last.spaces || s.agents < last.agents {
				t.Fatalf("-sizes, got %q, want such as 3:1x2,10x100, with no size below 1x2 or the one before it", word)
			}
			steps, last = append(steps, &s), s
		}
		brokers = append(brokers, steps)
	}
	return brokers
}

func TestTimingCapacity(t *testing.T) {
	timing.Measuring(t)
	brokers := parseSizes(t)
	var stopping sync.WaitGroup
	defer stopping.Wait()
	var grown []*growing
	for _, steps := range brokers {
		g := newGrowing(t, steps[0].servers)
		for i, s := range steps {
			if i > 0 {
				g.stop(steps[i-1])
				g.start(steps[i-1])
			}
			g.grow(s)
			g.watch(s)
			g.send(s)
			t.Logf("%d servers have %d spaces of %d agents", s.servers, s.spaces, s.agents)
		}
		// The last stop takes minutes, in which the server sleeps: the next broker is measured meanwhile.
		stopping.Go(func() { g.stop(steps[len(steps)-1]) })
		grown = append(grown, g)
	}
	stopping.Wait()
	text := capacityText
	for i, steps := range brokers {
		grown[i].start(steps[len(steps)-1])
		grown[i].each((*natstest.Process).Kill)
		for _, s := range steps {
			text += s.String()
		}
	}
	timing.WriteSection(t, "Spaces and agents on a broker", text)
}

// growing is a broker that grows from size to size.
type growing struct {
	*cotaltest.Broker
	t       *testing.T
	monitor []int // the port of each server, from its first restart on
}

func newGrowing(t *testing.T, servers int) *growing {
	g := &growing{cotaltest.NewBroker(t, servers), t, natstest.FreePorts(t, servers)}
	for i, p := range g.Processes {
		p.Edit(func(config string) string { return fmt.Sprintf("%s\nhttp: \"127.0.0.1:%d\"\n", config, g.monitor[i]) })
	}
	return g
}

func timed(do func()) time.Duration {
	began := time.Now()
	do()
	return time.Since(began)
}

// grow makes the last spaces and agents one by one, when all others are there.
func (g *growing) grow(s *size) {
	ms := func(do func()) float64 { return timed(do).Seconds() * 1000 }
	g.Grow(max(s.spaces-samples, len(g.Spaces)), max(s.agents-samples, 0))
	for len(g.Spaces) < s.spaces {
		s.oneSpace = append(s.oneSpace, ms(func() { g.Grow(len(g.Spaces)+1, 0) }))
	}
	g.Grow(s.spaces, max(s.agents-samples, 0))
	for g.Agents(0) < s.agents {
		s.oneAgent = append(s.oneAgent, ms(func() { g.Grow(1, g.Agents(0)+1) }))
	}
	g.Grow(s.spaces, s.agents)
}

func (g *growing) watch(s *size) {
	var pids []int
	for _, p := range g.Processes {
		pids = append(pids, p.PID())
	}
	time.Sleep(*idle)
	s.cpu, s.memory = timing.CPUPercent(g.t, *idle, pids...), timing.MemoryMB(g.t, pids...)
	s.disk = diskMB(g.t, filepath.Dir(g.Dir)+"/n*/jetstream")
}

// diskMB counts whole blocks of 4 KB, of folders too: a durable is a folder with a few tiny files.
func diskMB(t *testing.T, pattern string) (mb float64) {
	const block = 4096
	for _, root := range cotaltest.Must(filepath.Glob(pattern))(t) {
		cotaltest.OK(t, filepath.Walk(root, func(_ string, info fs.FileInfo, err error) error {
			if errors.Is(err, fs.ErrNotExist) { // the running server has removed the file
				return nil
			} else if err == nil {
				mb += float64((info.Size()+block-1)/block*block) / 1e6
			}
			return err
		}))
	}
	return mb
}

func (g *growing) send(s *size) {
	ok := g.t.Run("direct messages", func(t *testing.T) { // a subtest, so that its cleanup closes the connections and the empty broker
		empty := cotaltest.NewBroker(t, s.servers)
		empty.Grow(1, 2)
		got := timing.Medians(timing.P50(t, 50, directMessage(t, g.Broker)), timing.P50(t, 50, directMessage(t, empty)))
		s.message, s.messageAlone = got[0], got[1]
	})
	if !ok {
		g.t.FailNow()
	}
}

// directMessage returns a function that sends a message between two agents of the first space and waits for its arrival.
func directMessage(t *testing.T, b *cotaltest.Broker) func() error {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	connect := func(n int) *cotal.Conn {
		params := cotaltest.AgentParams(n)
		params["reads"] = "direct" // no read service runs
		minted := cotaltest.Must(b.Spaces[0].Mint(ctx, space.Duty{Profile: "agent", Values: params}))(t)
		c := cotaltest.Must(cotal.Connect(b.URL, cotal.Credentials(minted.Text)))(t)
		t.Cleanup(c.Close)
		return c
	}
	from, to := connect(0), connect(1)
	next, stop := iter.Pull2(to.Messages(ctx))
	t.Cleanup(stop)
	return func() error {
		if err := from.Send(ctx, cotal.Peer(to.Self().ID), "hello"); err != nil {
			return err
		}
		m, err, _ := next()
		if err != nil {
			return err
		}
		return m.Ack()
	}
}

// each calls do for all servers concurrently.
func (g *growing) each(do func(*natstest.Process)) {
	var all sync.WaitGroup
	for _, p := range g.Processes {
		all.Go(func() { do(p) })
	}
	all.Wait()
}

func (g *growing) stop(s *size) { s.stop = timed(func() { g.each((*natstest.Process).Stop) }) }

func (g *growing) start(s *size) {
	ctx, cancel := context.WithTimeout(g.t.Context(), 10*time.Minute)
	defer cancel()
	s.start = timed(func() {
		g.each((*natstest.Process).Restart)
		for _, port := range g.monitor {
			for !healthy(g.t, port) {
				cotaltest.OK(g.t, store.Sleep(ctx, 100*time.Millisecond))
			}
		}
	})
}

func healthy(t *testing.T, port int) bool {
	answer := cotaltest.Must(http.Get(fmt.Sprintf("http://127.0.0.1:%d/healthz", port)))(t)
	defer answer.Body.Close()
	return answer.StatusCode == http.StatusOK
}
