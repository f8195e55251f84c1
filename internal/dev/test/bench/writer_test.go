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
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spaceservers"
	"github.com/cotalctl/cotalctl/internal/dev/test/timing"
)

// site is a directory of applied policies, and its three stock servers.
type site struct {
	home    string
	servers []*natstest.Process
	urls    string
}

const sitePolicy = "policy: %s\nstreams: {ORDERS: {subjects: orders.>}}\nprofiles: {web: {publish: orders.create}}\nusers: {web: [ann, bob]}\n"

func newSite(b *testing.B, spaces int) *site {
	s := &site{home: b.TempDir()}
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
	return shell(s.home).command(line)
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

// growLog repeats the log of the first space until it has at least that many lines.
func (s *site) growLog(lines int) {
	log := filepath.Join(s.home, ".cotal", "spaces", "s0", keydir.LogFile)
	text := string(must.Get(os.ReadFile(log)))
	write(log, strings.Repeat(text, lines/strings.Count(text, "\n")+1))
}

// BenchmarkLongWriter measures revoke and an unchanged apply, with one space and with many. It also measures apply with a long log.
func BenchmarkLongWriter(b *testing.B) {
	one := newSite(b, 1)
	many := newSite(b, timing.Size(100, 2))
	longLog := newSite(b, 1)
	longLog.growLog(timing.Size(100_000, 100))
	apply := func(s *site) func(*testing.B) {
		return func(b *testing.B) {
			for b.Loop() {
				output(b, s.applying())
			}
		}
	}
	revoke := func(s *site) func(*testing.B) {
		return func(b *testing.B) {
			for b.Loop() {
				output(b, s.revoking(b))
			}
		}
	}
	timing.Turns(b, 20, timing.Ways{
		"apply/one":      apply(one),
		"apply/many":     apply(many),
		"apply/long-log": apply(longLog),
		"revoke/one":     revoke(one),
		"revoke/many":    revoke(many),
	})
}

// BenchmarkLongFrozen revokes a user while the first of three servers is frozen, and measures when the other two refuse the user.
func BenchmarkLongFrozen(b *testing.B) {
	s := newSite(b, 1)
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
