//go:build bench

package bench

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"iter"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/timing"
)

var (
	sizes = flag.String("sizes", "1:1x2,10x10,100x100 1:1x1000 3:1x2,8x50,15x50",
		"brokers to measure, each as SERVERS:SPACESxAGENTS,… with sizes that grow; clusters last")
	idle = flag.Duration("idle", 3*time.Second, "how long a broker rests, and how long its idle CPU is then watched")
)

// samples is how many of the last spaces and agents of a size are made alone, and timed.
const samples = 3

// size is a row of the table.
type size struct {
	name                    string
	servers, spaces, agents int
	got                     timing.Figures
}

func parseSizes(b *testing.B) (brokers [][]*size) {
	for word := range strings.FieldsSeq(*sizes) {
		servers, list, _ := strings.Cut(word, ":")
		var steps []*size
		last := size{spaces: 1, agents: 2}
		for step := range strings.SplitSeq(list, ",") {
			s := size{name: servers + ":" + step, got: timing.Figures{}}
			_, err := fmt.Sscanf(s.name, "%d:%dx%d", &s.servers, &s.spaces, &s.agents)
			if err != nil || s.servers < 1 || s.spaces < last.spaces || s.agents < last.agents {
				b.Fatalf("-sizes, got %q, want such as 3:1x2,10x100, with no size below 1x2 or the one before it", word)
			}
			steps, last = append(steps, &s), s
		}
		brokers = append(brokers, steps)
	}
	return brokers
}

func BenchmarkLongCapacity(b *testing.B) {
	if testing.Short() {
		b.Skip("it has no smaller size, but takes -sizes")
	}
	brokers := parseSizes(b)
	var stopping sync.WaitGroup
	defer stopping.Wait()
	var grown []*growing
	for _, steps := range brokers {
		g := newGrowing(b, steps[0].servers)
		for i, s := range steps {
			if i > 0 {
				g.stop(steps[i-1])
				g.start(steps[i-1])
			}
			g.grow(s)
			g.watch(s)
			g.send(s)
		}
		// The last stop takes minutes, in which the server sleeps: the next broker is measured meanwhile.
		stopping.Go(func() { g.stop(steps[len(steps)-1]) })
		grown = append(grown, g)
	}
	stopping.Wait()
	for i, steps := range brokers {
		grown[i].start(steps[len(steps)-1])
		grown[i].each((*natstest.Process).Kill)
		for _, s := range steps {
			b.Run(s.name+"/broker", s.got.Report)
		}
	}
}

// growing is a broker that grows from size to size.
type growing struct {
	*cotaltest.Broker
	b       *testing.B
	monitor []int // the port of each server, from its first restart on
	stores  []string
}

var storeDir = regexp.MustCompile(`store_dir: *"([^"]+)"`)

func newGrowing(b *testing.B, servers int) *growing {
	g := &growing{cotaltest.NewBroker(b, servers), b, natstest.FreePorts(b, servers), nil}
	for i, p := range g.Processes {
		g.monitor[i] = cmp.Or(p.MonitorPort(), g.monitor[i])
		p.Edit(func(config string) string {
			g.stores = append(g.stores, storeDir.FindStringSubmatch(config)[1])
			return fmt.Sprintf("%s\nhttp: \"127.0.0.1:%d\"\n", config, g.monitor[i])
		})
	}
	return g
}

// grow makes the last spaces and agents one by one, when all others are there.
func (g *growing) grow(s *size) {
	// oneByOne calls add for each number above have, up to want.
	oneByOne := func(unit string, have, want int, add func(n int)) {
		var took []float64
		for n := have + 1; n <= want; n++ {
			took = append(took, 1000*timing.Seconds(func() { add(n) }))
			s.got[unit] = timing.Median(took)
		}
	}
	g.Grow(max(s.spaces-samples, len(g.Spaces)), max(s.agents-samples, 0))
	oneByOne("space-ms", len(g.Spaces), s.spaces, func(n int) { g.Grow(n, 0) })
	g.Grow(s.spaces, max(s.agents-samples, 0))
	oneByOne("agent-ms", g.Agents(0), s.agents, func(n int) { g.Grow(1, n) })
	g.Grow(s.spaces, s.agents)
}

func (g *growing) watch(s *size) {
	var pids []int
	for _, p := range g.Processes {
		pids = append(pids, p.PID())
	}
	time.Sleep(*idle)
	s.got["idle-cpu"], s.got["memory-MB"] = timing.CPUPercent(g.b, *idle, pids...), timing.MemoryMB(g.b, pids...)
	s.got["disk-MB"] = diskMB(g.b, g.stores)
}

// diskMB counts whole blocks of 4 KB, of folders too: a durable is a folder with a few tiny files.
func diskMB(b *testing.B, roots []string) (mb float64) {
	const block = 4096
	for _, root := range roots {
		cotaltest.OK(b, filepath.Walk(root, func(_ string, info fs.FileInfo, err error) error {
			if errors.Is(err, fs.ErrNotExist) { // the running server has removed the file
				return nil
			} else if err == nil {
				mb += float64((info.Size()+block-1)/block*block) / 1e6
			}
			return err
		}))
	}
	if mb == 0 {
		b.Fatalf("the stores %q are empty", roots)
	}
	return mb
}

func (g *growing) send(s *size) {
	ok := g.b.Run(s.name, func(b *testing.B) { // its cleanup closes the connections and the empty broker
		empty := cotaltest.NewBroker(b, s.servers)
		empty.Grow(1, 2)
		timing.Turns(b, 9, timing.Ways{
			"message": timing.Load(1, 50, directMessage(b, g.Broker)), "empty": timing.Load(1, 50, directMessage(b, empty))})
	})
	if !ok {
		g.b.FailNow()
	}
}

// directMessage returns a function that sends a message between two agents of the first space and waits for its arrival.
func directMessage(b *testing.B, broker *cotaltest.Broker) func() error {
	ctx, cancel := context.WithTimeout(b.Context(), time.Minute)
	b.Cleanup(cancel)
	connect := func(n int) *cotal.Conn {
		params := cotaltest.AgentParams(n)
		params["reads"] = "direct" // no read service runs
		minted := cotaltest.Must(broker.Spaces[0].Mint(ctx, servicehandle.Duty{Profile: "agent", Values: params}))(b)
		c := cotaltest.Must(cotal.Connect(broker.URL, cotal.Credentials(minted.Text)))(b)
		b.Cleanup(c.Close)
		return c
	}
	from, to := connect(0), connect(1)
	next, stop := iter.Pull2(to.Messages(ctx))
	b.Cleanup(stop)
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

func (g *growing) stop(s *size) {
	s.got["stop-s"] = timing.Seconds(func() { g.each((*natstest.Process).Stop) })
}

func (g *growing) start(s *size) {
	ctx, cancel := context.WithTimeout(g.b.Context(), 10*time.Minute)
	defer cancel()
	s.got["start-s"] = timing.Seconds(func() {
		g.each((*natstest.Process).Restart)
		for _, port := range g.monitor {
			for !healthy(g.b, port) {
				cotaltest.OK(g.b, store.Sleep(ctx, 100*time.Millisecond))
			}
		}
	})
}

func healthy(b *testing.B, port int) bool {
	answer := cotaltest.Must(http.Get(fmt.Sprintf("http://127.0.0.1:%d/healthz", port)))(b)
	defer answer.Body.Close()
	return answer.StatusCode == http.StatusOK
}
