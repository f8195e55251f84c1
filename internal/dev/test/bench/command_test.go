//go:build bench && unix

package bench

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/timing"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/host"
)

func program() string { return must.Get(binaries.Cotalctl()) }

// shell is a working directory for cotalctl.
type shell string

// newShell has the space main, and the parameters of the measured user for mintLine.
func newShell(b *testing.B) shell {
	s := shell(b.TempDir())
	write(filepath.Join(string(s), "params.json"), string(must.Get(json.Marshal(agentParams(nil)))))
	output(b, s.command("provision space main --dir spaces"))
	return s
}

const mintLine = "mint agent --space main --dir spaces -f params.json -o out.creds"

func (s shell) command(line string, more ...string) *exec.Cmd {
	cmd := exec.Command(program(), append(strings.Fields(line), more...)...)
	cmd.Dir = string(s)
	return cmd
}

func cpuOf(cmd *exec.Cmd) float64 {
	return (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
}

// running is a benchmark of the CPU time of a command.
func (s shell) running(line string) func(*testing.B) {
	return cpuTime(func() *exec.Cmd { return s.command(line) })
}

func cpuTime(command func() *exec.Cmd) func(*testing.B) {
	return func(b *testing.B) {
		var sum float64
		for b.Loop() {
			cmd := command()
			output(b, cmd)
			sum += cpuOf(cmd)
		}
		b.ReportMetric(1000*sum/float64(b.N), "cpu-ms/op")
	}
}

// start runs a command until stop is called or the benchmark ends.
func start(b *testing.B, cmd *exec.Cmd) (stop func()) {
	natstest.OK(b, cmd.Start())
	stop = sync.OnceFunc(func() {
		natstest.OK(b, cmd.Process.Signal(syscall.SIGTERM))
		natstest.OK(b, cmd.Wait())
	})
	b.Cleanup(stop)
	return stop
}

// broker returns when clients can connect.
func (s shell) broker(b *testing.B) (url string, stop func()) {
	cmd := s.command("broker run --dir spaces --listen 127.0.0.1:-1")
	out := natstest.Must(cmd.StdoutPipe())(b)
	stop = start(b, cmd)
	return strings.TrimSpace(natstest.Must(bufio.NewReader(out).ReadString('\n'))(b)), stop
}

func BenchmarkCommand(b *testing.B) {
	s := newShell(b)
	timing.Turns(b, 40, timing.Ways{
		"version": s.running("version"),
		"mint":    s.running(mintLine),
		"audit":   s.running("audit --contract " + measured().Name),
	})
}

// BenchmarkReadme takes the README's policy from an empty folder to a running broker.
func BenchmarkReadme(b *testing.B) {
	_, policy, _ := strings.Cut(string(must.Get(os.ReadFile("../../../../README.md"))), "```yaml\n")
	policy, _, _ = strings.Cut(policy, "```")
	timing.Turns(b, 10, timing.Ways{"version": shell(b.TempDir()).running("version"), "policy": func(b *testing.B) {
		for b.Loop() {
			s := shell(b.TempDir())
			write(filepath.Join(string(s), "policy.yaml"), policy)
			for _, line := range []string{"apply policy.yaml --yes", "mint web --set user=alice -o web.creds", "mint orders -o orders.creds",
				"mint billing -o billing.creds"} {
				output(b, s.command(line, "--dir", "spaces"))
			}
			_, stop := s.broker(b)
			stop()
		}
	}})
}

func BenchmarkManySpaces(b *testing.B) {
	many, one := newShell(b), newShell(b)
	manyURL, stopMany := many.broker(b)
	oneURL, stopOne := one.broker(b)
	for i := 1; i < timing.Size(100, 2); i++ {
		output(b, many.command("provision space --dir spaces", fmt.Sprint("s", i)))
	}
	const again = "provision space main --dir spaces --server "
	timing.Turns(b, 20, timing.Ways{"provision": many.running(again + manyURL), "provision-one": one.running(again + oneURL),
		"mint": many.running(mintLine), "mint-one": one.running(mintLine)})
	stopMany()
	stopOne()

	config := filepath.Join(string(many), "nats.conf")
	write(config, string(output(b, many.command("broker config --listen 127.0.0.1:-1 --dir", filepath.Join(string(many), "spaces")))))
	natstest.Must(binaries.Server())(b)
	starting := func(start func(*testing.B) (stop func())) func(*testing.B) {
		return func(b *testing.B) {
			for b.Loop() {
				stop := start(b)
				b.StopTimer()
				stop()
				b.StartTimer()
			}
		}
	}
	timing.Turns(b, 5, timing.Ways{
		"start":       starting(func(b *testing.B) func() { _, stop := many.broker(b); return stop }),
		"start-stock": starting(func(b *testing.B) func() { return natstest.StartStock(b, config).Stop }),
	})
}

func BenchmarkProbe(b *testing.B) {
	if testing.Short() {
		b.Skip("it has no smaller size")
	}
	s := newShell(b)
	for b.Loop() {
		var got struct {
			Operations    float64
			Disagreements []struct{}
		}
		cmd := s.command("probe --all -o json")
		natstest.OK(b, json.Unmarshal(output(b, cmd), &got))
		b.ReportMetric(got.Operations, "operations")
		b.ReportMetric(float64(len(got.Disagreements)), "disagreements")
		b.ReportMetric(cpuOf(cmd), "cpu-s")
	}
}

func BenchmarkLongHost(b *testing.B) {
	// An idle pull is long after 10 s, and every periodic job runs within a minute.
	rest, watch := time.Duration(timing.Size(12, 0))*time.Second, time.Duration(timing.Size(60, 1))*time.Second
	s, broker := shell(b.TempDir()), cotaltest.NewBroker(b, 1)
	broker.Grow(timing.Size(100, 2), timing.Size(100, 2))
	enable, server := s.command("plane enable --dir", broker.Dir), broker.Processes[0]
	for _, space := range broker.Spaces {
		enable.Args = append(enable.Args, space.Name)
	}
	output(b, enable)
	serve := func() (pid int, seconds float64, stop func()) {
		probes := fmt.Sprint("127.0.0.1:", natstest.FreePorts(b, 1)[0])
		cmd := s.command("plane serve --all --exchange 127.0.0.1:0", "--metrics", probes, "--dir", broker.Dir, "--server", broker.URL)
		began := time.Now()
		for stop = start(b, cmd); served(probes) < len(broker.Spaces); time.Sleep(100 * time.Millisecond) {
			if time.Since(began) > 20*time.Minute {
				b.Fatalf("got %d spaces served, want all", served(probes))
			}
		}
		return cmd.Process.Pid, time.Since(began).Seconds(), stop
	}
	_, first, stop := serve()
	alone, beside, own := timing.Figures{}, timing.Figures{}, timing.Figures{"first-start-s": first, "stop-s": timing.Seconds(stop)}

	server.Kill()
	alone["start-s"] = timing.Seconds(server.Restart)
	time.Sleep(rest / 2)
	alone["idle-cpu"], alone["MB"] = timing.CPUPercent(b, watch, server.PID()), timing.MemoryMB(b, server.PID())
	pid, seconds, _ := serve()
	beside["start-s"], own["start-s"], own["start-cpu-s"] = alone["start-s"], seconds, timing.CPUSeconds(b, pid)
	time.Sleep(rest)
	before := timing.CPUSeconds(b, server.PID())
	own["idle-cpu"] = timing.CPUPercent(b, watch, pid)
	beside["idle-cpu"] = 100 * (timing.CPUSeconds(b, server.PID()) - before) / watch.Seconds()
	beside["MB"], own["MB"] = timing.MemoryMB(b, server.PID()), timing.MemoryMB(b, pid)
	b.Run("server-alone", alone.Report)
	b.Run("server", beside.Report)
	b.Run("host", own.Report)
}

// served is how many spaces a host process serves; 0 until it answers.
func served(address string) (n int) {
	var status host.Status
	if answer, err := http.Get("http://" + address + "/statusz"); err == nil {
		defer answer.Body.Close()
		must.OK(json.NewDecoder(answer.Body).Decode(&status))
	}
	for _, space := range status.Spaces {
		if space.Served {
			n++
		}
	}
	return n
}
