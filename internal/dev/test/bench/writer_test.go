//go:build bench && unix

package bench

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spaceservers"
	"github.com/cotalctl/cotalctl/internal/dev/test/timing"
)

// released builds the cotalctl of a commit from the repository's history, unless the folder in RELEASE_BIN has it.
func released(b *testing.B, commit string) string {
	if dir := os.Getenv("RELEASE_BIN"); dir != "" {
		return filepath.Join(dir, "cotalctl")
	}
	dir := b.TempDir()
	output(b, exec.Command("sh", "-c", `git -C ../../../.. archive "$1" | tar -x -C "$0"`, dir, commit))
	build := binaries.Go("build", "-o", "program", "./cmd/cotalctl")
	build.Dir = dir
	output(b, build)
	return filepath.Join(dir, "program")
}

// site is a directory of applied policies, the program that has made it, and its three stock servers.
type site struct {
	program, home string
	servers       []*natstest.Process
	urls          string
}

const sitePolicy = "policy: %s\nstreams: {ORDERS: {subjects: orders.>}}\nprofiles: {web: {publish: orders.create}}\nusers: {web: [ann, bob]}\n"

func newSite(b *testing.B, program string, spaces int) *site {
	s := &site{program: program, home: b.TempDir()}
	for i := range spaces {
		name := fmt.Sprint("s", i)
		write(filepath.Join(s.home, name+".yaml"), fmt.Sprintf(sitePolicy, name))
		output(b, s.command("apply "+name+".yaml --yes --offline --out creds-"+name))
	}
	plan := spaceservers.Plan(b, must.Get(keydir.Open(filepath.Join(s.home, ".cotal"))), 3)
	plan.Processes = true
	servers := natstest.StartServers(b, plan)
	s.servers = servers.Processes
	s.urls = strings.Join([]string{s.servers[0].URL(), s.servers[1].URL(), s.servers[2].URL()}, ",")
	output(b, s.applying())
	return s
}

func (s *site) command(line string) *exec.Cmd {
	cmd := exec.Command(s.program, strings.Fields(line)...)
	cmd.Dir = s.home
	return cmd
}

func (s *site) applying() *exec.Cmd {
	return s.command("apply s0.yaml --yes --out creds-s0 --server " + s.urls)
}

// revoking mints a user outside of the measured time, and returns the command that revokes it.
func (s *site) revoking(b *testing.B) *exec.Cmd {
	b.StopTimer()
	defer b.StartTimer()
	output(b, s.command("mint web --space s0 -o user.creds"))
	return s.command("revoke user.creds --space s0 --server " + s.urls)
}

// BenchmarkLongWriter compares revoke and an unchanged apply with those of release 1dee6012.
func BenchmarkLongWriter(b *testing.B) {
	release := released(b, "1dee6012")
	for name, spaces := range map[string]int{"one": 1, "many": timing.Size(100, 2)} {
		b.Run(name, func(b *testing.B) {
			ways := timing.Ways{}
			for suffix, program := range map[string]string{"": program(), "-release": release} {
				s := newSite(b, program, spaces)
				ways["apply"+suffix] = func(b *testing.B) {
					for b.Loop() {
						output(b, s.applying())
					}
				}
				ways["revoke"+suffix] = func(b *testing.B) {
					for b.Loop() {
						output(b, s.revoking(b))
					}
				}
			}
			timing.Turns(b, 20, ways)
		})
	}
}

// BenchmarkLongFrozen revokes a user while the first of three servers is frozen, and measures when the other two refuse the user.
func BenchmarkLongFrozen(b *testing.B) {
	s := newSite(b, program(), 1)
	admits := func(p *natstest.Process) bool {
		nc, err := natstest.Dial(p.URL(), nats.UserCredentials(filepath.Join(s.home, "user.creds")), nats.IgnoreDiscoveredServers(), nats.NoReconnect())
		nc.Close()
		return err == nil
	}
	timing.Turns(b, 3, timing.Ways{"revoke": func(b *testing.B) {
		for b.Loop() {
			cmd := s.revoking(b)
			if !admits(s.servers[1]) {
				b.Fatal("the user is refused before the revocation")
			}
			s.servers[0].Freeze()
			began := time.Now()
			natstest.OK(b, cmd.Start())
			natstest.Until(b, "the revocation", func() bool { return !slices.ContainsFunc(s.servers[1:], admits) })
			b.ReportMetric(time.Since(began).Seconds(), "force-s")
			if _ = cmd.Wait(); cmd.ProcessState.ExitCode() != 3 {
				b.Errorf("got %v, want exit code 3", cmd.ProcessState)
			}
			b.ReportMetric(time.Since(began).Seconds(), "end-s")
			s.servers[0].Thaw()
		}
	}})
}

// BenchmarkLongLog compares an unchanged apply with that of e09f0ac2, the last commit without a log of changes.
func BenchmarkLongLog(b *testing.B) {
	sites := map[string]*site{"short": newSite(b, program(), 1), "long": newSite(b, program(), 1), "release": newSite(b, released(b, "e09f0ac2"), 1)}
	log := filepath.Join(sites["long"].home, ".cotal", "spaces", "s0", keydir.LogFile)
	text := string(must.Get(os.ReadFile(log)))
	write(log, strings.Repeat(text, timing.Size(100_000, 100)/strings.Count(text, "\n")+1))
	applyInTurns(b, sites)
}

func applyInTurns(b *testing.B, sites map[string]*site) {
	ways := timing.Ways{}
	for name, s := range sites {
		ways[name] = func(b *testing.B) {
			for b.Loop() {
				output(b, s.applying())
			}
		}
	}
	timing.Turns(b, 20, ways)
}

// BenchmarkLongPlan compares an unchanged apply with that of 1.0.0, which assessed no flows.
func BenchmarkLongPlan(b *testing.B) {
	applyInTurns(b, map[string]*site{"now": newSite(b, program(), 1), "release": newSite(b, released(b, "55d30804"), 1)})
}
