//go:build integration && unix

package processes

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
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
	s := rig.NewPlaneShell(t)
	for round, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL, syscall.SIGTERM} {
		up := s.Start("cotalctl up --broker 127.0.0.1:-1")
		cotaltest.Await(t, "up to begin", func() bool { // startGrace is too short for a busy machine
			_, err := os.Stat(filepath.Join(s.Work, ".cotal"+serve.StartSuffix))
			return err == nil || strings.Contains(up.Output(), "ready")
		})
		want := map[bool]string{true: "is registered", false: "is already registered"}[round == 0]
		s.Ends(s.Start("cotalctl endpoint add com.acme.dice roll -o dice.creds"), 0, want)
		s.Await(`^space main is ready on nats://`, up.Output)
		if round == 0 {
			s.Ends(s.Start("cotalctl up --broker 127.0.0.1:-1"), 1, "cotalctl: error")
		}
		cotaltest.Must(s.Agent("dice.creds").Serve(t.Context(), nil))(t)
		wide := []byte{0xFF, 0xFE} // UTF-16, as PowerShell writes it
		for _, c := range []byte(s.Read("dice.creds")) {
			wide = append(wide, c, 0)
		}
		s.OK(os.WriteFile(filepath.Join(s.Work, "wide.creds"), wide, 0o600))
		s.Ends(s.Start("cotalctl say --creds wide.creds @bob hello"), 3, "the space has no peer bob") // only the services can tell
		s.OK(up.Process.Signal(signal))
		s.Ends(up, map[syscall.Signal]int{syscall.SIGKILL: -1}[signal], "")
	}
}

// stockCluster runs three servers as processes, so that one can be frozen.
func stockCluster(s *rig.PlaneShell) []*natstest.Process {
	s.Run("cotalctl provision space main") // makes the directory that the servers trust
	plan := spaceservers.Plan(s.T, natstest.Must(keydir.Open(filepath.Join(s.Work, ".cotal")))(s), 3)
	plan.Processes = true
	plan.Config = func(at natstest.Place, store string) string {
		return s.Run(fmt.Sprintf("cotalctl broker config --listen %s --name %s --store '%s' 2>/dev/null", at.Address(), at.Name, store))
	}
	servers := natstest.StartServers(s.T, plan)
	s.Broker = servers.URL()
	s.Run("cotalctl provision space main --replicas 3 --servers 3 --server " + s.Broker)
	return servers.Processes
}

// lastSequences returns the last sequence of each stream that only the services write.
func lastSequences(s *rig.PlaneShell, inspector *nats.Conn) (all []uint64) {
	for _, stream := range []string{"EPF_main", "EPW_main", "EPT_main", "KV_cotal_records_main"} {
		var info nats.StreamInfo
		s.OK(store.Request(s.Context(), inspector, &nats.Msg{Subject: "$JS.API.STREAM.INFO." + stream}, &info))
		all = append(all, info.State.LastSeq)
	}
	return all
}

// TestServicesHandOver stops, kills and freezes the working copy under load. On three servers it also freezes one of them. Without the
// tag long it only freezes. The time of a hand-over depends on the machine's load, so the test logs it, and allows twice the manual's 15 s.
func TestServicesHandOver(t *testing.T) {
	t.Parallel()
	t.Run("one server", func(t *testing.T) {
		s := rig.NewPlaneShell(t)
		s.Run("cotalctl provision space main")
		s.Service("cotalctl broker run")
		handOver(s, nil)
	})
	t.Run("three servers", func(t *testing.T) {
		s := rig.NewPlaneShell(t)
		handOver(s, stockCluster(s))
	})
}

func handOver(s *rig.PlaneShell, servers []*natstest.Process) {
	s.Service("cotalctl plane evictor --server " + s.Broker)
	s.Service("cotalctl plane serve --server " + s.Broker)
	const serve = "cotalctl services serve"
	working := s.Start(serve)
	s.Await(`"msg":"working"`, working.Output)
	l := s.StartLoad()
	for _, c := range []struct {
		signal    syscall.Signal
		takesOver bool // not if the lease was released
	}{{syscall.SIGTERM, false}, {syscall.SIGKILL, true}, {syscall.SIGSTOP, true}} {
		if !tier.Long && c.signal != syscall.SIGSTOP {
			continue
		}
		next := s.Start(serve)
		s.Await(`"msg":"waiting"`, next.Output)
		s.GoesOn(l)
		began := time.Now()
		s.OK(working.Process.Signal(c.signal))
		s.Await(`"msg":"working"`, next.Output)
		if got := strings.Contains(next.Output(), `"msg":"taking over"`); got != c.takesOver {
			s.Errorf("%s: a takeover is %t, want %t:\n%s", c.signal, got, c.takesOver, next.Output())
		}
		if tier.Long && time.Since(began) > 30*time.Second {
			s.Errorf("%s: the hand-over is too slow", c.signal)
		}
		s.Logf("%s: the next copy works after %s", c.signal, time.Since(began))
		s.GoesOn(l)
		if c.signal == syscall.SIGSTOP {
			thaw(s, working, l)
		}
		working = next
	}
	if servers != nil {
		l = s.StartLoad()
		s.GoesOn(l)
		servers[1].Freeze()
		before := l.Finished.Load()
		time.Sleep(20 * time.Second) // longer than the lease, an election and every ping
		s.Logf("%d actions have finished while a server was frozen", l.Finished.Load()-before)
		servers[1].Thaw()
		s.GoesOn(l)
		l.Stop()
		s.RanOnce(l)
	}
}

func thaw(s *rig.PlaneShell, frozen rig.ShellJob, l *rig.Load) {
	l.Stop()
	s.RanOnce(l)
	s.Run("cotalctl mint inspector --account authority -o inspector.creds")
	options, _, err := connect.File(filepath.Join(s.Work, "inspector.creds"))
	s.OK(err)
	inspector := cotaltest.Must(natstest.Dial(s.Broker, options...))(s.T)
	defer inspector.Close()
	var before []uint64
	cotaltest.Await(s.T, "the successor to be idle", func() bool {
		before = lastSequences(s, inspector)
		time.Sleep(2 * time.Second)
		return slices.Equal(before, lastSequences(s, inspector))
	})
	seen := len(frozen.Output())
	s.OK(frozen.Process.Signal(syscall.SIGCONT))
	s.Await(`"msg":"waiting"`, func() string { return frozen.Output()[seen:] })
	if after := lastSequences(s, inspector); !slices.Equal(before, after) {
		s.Errorf("the thawed copy has moved the stores from %v to %v", before, after)
	}
}
