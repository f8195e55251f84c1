//go:build integration && unix

package root

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/cli/serve"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spaceservers"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
)

// TestUp runs a command while up is starting, and restarts up after a clean stop and after a kill.
func TestUp(t *testing.T) {
	s := newPlaneShell(t)
	for round, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL, syscall.SIGTERM} {
		up := s.start("cotalctl up --broker 127.0.0.1:-1")
		cotaltest.Await(t, "up to begin", func() bool { // startGrace is too short for a busy machine
			_, err := os.Stat(filepath.Join(s.work, ".cotal"+serve.StartSuffix))
			return err == nil || strings.Contains(up.output(), "ready")
		})
		want := map[bool]string{true: "is registered", false: "is already registered"}[round == 0]
		s.ends(s.start("cotalctl endpoint add com.acme.dice roll -o dice.creds"), 0, want)
		s.await(`^space main is ready on nats://`, up.output)
		if round == 0 {
			s.ends(s.start("cotalctl up --broker 127.0.0.1:-1"), 1, "cotalctl: error")
		}
		cotaltest.Must(s.agent("dice.creds").Serve(t.Context(), nil))(t)
		wide := []byte{0xFF, 0xFE} // UTF-16, as PowerShell writes it
		for _, c := range []byte(s.read("dice.creds")) {
			wide = append(wide, c, 0)
		}
		s.ok(os.WriteFile(filepath.Join(s.work, "wide.creds"), wide, 0o600))
		s.ends(s.start("cotalctl say --creds wide.creds @bob hello"), 3, "the space has no peer bob") // only the services can tell
		s.ok(up.Process.Signal(signal))
		s.ends(up, map[syscall.Signal]int{syscall.SIGKILL: -1}[signal], "")
	}
}

func (s *planeShell) agent(file string) *cotal.Conn {
	c := cotaltest.Must(cotal.Connect("", cotal.CredentialsFile(filepath.Join(s.work, file)), cotal.NATS(nats.PingInterval(2*time.Second))))(s.T)
	s.Cleanup(c.Close)
	return c
}

// stockCluster runs three servers as processes, so that one can be frozen.
func (s *planeShell) stockCluster() []*natstest.Process {
	s.run("cotalctl provision space main") // makes the directory that the servers trust
	plan := spaceservers.Plan(s.T, natstest.Must(keydir.Open(filepath.Join(s.work, ".cotal")))(s), 3)
	plan.Processes = true
	plan.Config = func(at natstest.Place, store string) string {
		return s.run(fmt.Sprintf("cotalctl broker config --listen %s --name %s --store '%s' 2>/dev/null", at.Address(), at.Name, store))
	}
	servers := natstest.StartServers(s.T, plan)
	s.broker = servers.URL()
	s.run("cotalctl provision space main --replicas 3 --servers 3 --server " + s.broker)
	return servers.Processes
}

// load submits actions one after another, and counts how often each has run.
type load struct {
	finished atomic.Int64
	runs     sync.Map // maps an action's id to an *atomic.Int64
	stop     func()
}

func (s *planeShell) startLoad() *load {
	s.run("cotalctl endpoint add com.acme.ci --action build -o ci.creds")
	s.run("cotalctl principal activate alice --call com.acme.ci -o alice.creds")
	l, ctx := new(load), s.Context()
	service := cotaltest.Must(s.agent("ci.creds").Serve(ctx, nil))(s.T)
	service.Handle("build", func(_ context.Context, r *cotal.Request) (any, error) {
		count, _ := l.runs.LoadOrStore(r.ID, new(atomic.Int64))
		return count.(*atomic.Int64).Add(1), nil
	})
	serving, stopService := context.WithCancel(ctx)
	served := make(chan error, 1)
	go func() { served <- service.Run(serving) }()
	<-service.Ready()
	ci := cotaltest.Must(s.agent("alice.creds").Endpoint(ctx, "com.acme.ci"))(s.T)
	prefix := rand.Text()[:8]
	var stopping atomic.Bool
	var callers sync.WaitGroup
	for caller := range 4 {
		callers.Go(func() {
			for n := 0; !stopping.Load() && ctx.Err() == nil; n++ {
				for id := fmt.Sprint(prefix, caller, "-", n); ctx.Err() == nil && build(ctx, ci, id) != nil; {
					_ = store.Sleep(ctx, 100*time.Millisecond)
				}
				l.finished.Add(1)
			}
		})
	}
	l.stop = func() { stopping.Store(true); callers.Wait(); stopService(); <-served }
	return l
}

func build(ctx context.Context, ci *cotal.Endpoint, id string) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	submitted, err := ci.Submit(ctx, "build", map[string]any{}, cotal.ID(id), cotal.GoalID(id))
	if err != nil {
		return err
	}
	defer submitted.Close()
	return submitted.Result(ctx, nil)
}

func (s *planeShell) goesOn(l *load) {
	s.Helper()
	before := l.finished.Load()
	for deadline := time.Now().Add(3 * time.Minute); l.finished.Load() < before+12; time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			s.Fatal("the work does not go on")
		}
	}
}

// lastSequences returns the last sequence of each stream that only the services write.
func (s *planeShell) lastSequences(inspector *nats.Conn) (all []uint64) {
	for _, stream := range []string{"EPF_main", "EPW_main", "EPT_main", "KV_cotal_records_main"} {
		var info nats.StreamInfo
		s.ok(store.Request(s.Context(), inspector, &nats.Msg{Subject: "$JS.API.STREAM.INFO." + stream}, &info))
		all = append(all, info.State.LastSeq)
	}
	return all
}

// TestServicesHandOver stops, kills and freezes the working copy under load. On three servers it also freezes one of them. Without the
// tag long it only freezes. The time of a hand-over depends on the machine's load, so the test logs it, and allows twice the manual's 15 s.
func TestServicesHandOver(t *testing.T) {
	t.Parallel()
	t.Run("one server", func(t *testing.T) {
		s := newPlaneShell(t)
		s.run("cotalctl provision space main")
		s.service("cotalctl broker run")
		s.handOver(nil)
	})
	t.Run("three servers", func(t *testing.T) {
		s := newPlaneShell(t)
		s.handOver(s.stockCluster())
	})
}

func (s *planeShell) handOver(servers []*natstest.Process) {
	s.service("cotalctl plane evictor --server " + s.broker)
	s.service("cotalctl plane serve --server " + s.broker)
	const serve = "cotalctl services serve"
	working := s.start(serve)
	s.await(`"msg":"working"`, working.output)
	l := s.startLoad()
	for _, c := range []struct {
		signal    syscall.Signal
		takesOver bool // not if the lease was released
	}{{syscall.SIGTERM, false}, {syscall.SIGKILL, true}, {syscall.SIGSTOP, true}} {
		if !tier.Long && c.signal != syscall.SIGSTOP {
			continue
		}
		next := s.start(serve)
		s.await(`"msg":"waiting"`, next.output)
		s.goesOn(l)
		began := time.Now()
		s.ok(working.Process.Signal(c.signal))
		s.await(`"msg":"working"`, next.output)
		if got := strings.Contains(next.output(), `"msg":"taking over"`); got != c.takesOver {
			s.Errorf("%s: a takeover is %t, want %t:\n%s", c.signal, got, c.takesOver, next.output())
		}
		if tier.Long && time.Since(began) > 30*time.Second {
			s.Errorf("%s: the hand-over is too slow", c.signal)
		}
		s.Logf("%s: the next copy works after %s", c.signal, time.Since(began))
		if s.goesOn(l); c.signal == syscall.SIGSTOP {
			s.thaw(working, l)
		}
		working = next
	}
	if servers != nil {
		l = s.startLoad()
		s.goesOn(l)
		servers[1].Freeze()
		before := l.finished.Load()
		time.Sleep(20 * time.Second) // longer than the lease, an election and every ping
		s.Logf("%d actions have finished while a server was frozen", l.finished.Load()-before)
		servers[1].Thaw()
		s.goesOn(l)
		l.stop()
		s.ranOnce(l)
	}
}

func (s *planeShell) thaw(frozen shellJob, l *load) {
	l.stop()
	s.ranOnce(l)
	s.run("cotalctl mint inspector --account authority -o inspector.creds")
	options, _, err := connect.File(filepath.Join(s.work, "inspector.creds"))
	s.ok(err)
	inspector := cotaltest.Must(natstest.Dial(s.broker, options...))(s.T)
	defer inspector.Close()
	var before []uint64
	cotaltest.Await(s.T, "the successor to be idle", func() bool {
		before = s.lastSequences(inspector)
		time.Sleep(2 * time.Second)
		return slices.Equal(before, s.lastSequences(inspector))
	})
	seen := len(frozen.output())
	s.ok(frozen.Process.Signal(syscall.SIGCONT))
	s.await(`"msg":"waiting"`, func() string { return frozen.output()[seen:] })
	if after := s.lastSequences(inspector); !slices.Equal(before, after) {
		s.Errorf("the thawed copy has moved the stores from %v to %v", before, after)
	}
}

func (s *planeShell) ranOnce(l *load) {
	for id, count := range l.runs.Range {
		if n := count.(*atomic.Int64).Load(); n != 1 {
			s.Errorf("action %s has run %d times", id, n)
		}
	}
}
