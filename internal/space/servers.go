package space

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/connect"
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/show"
	"github.com/cotalctl/cotalctl/internal/trust"
)

func serverIDs(servers []doctor.ReportServer) []string {
	out := []string{}
	for _, s := range servers {
		out = append(out, s.ID)
	}
	return out
}

// told names the servers that this run has worked with.
func (s *Space) told() []string {
	if s.broker != nil {
		return nil
	}
	names := map[string]bool{}
	for _, server := range s.servers {
		names[server.Name] = true
	}
	if len(names) == 0 { // what the doctor was not asked about is known of the servers that were connected to alone
		for _, name := range s.dialer.reached {
			names[name] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// contacted says that a server was named and worked with, in the list of those that run elsewhere.
const contacted = "--server"

// recordServers keeps where the servers are that were named, so that a later change without them does not pass for one that is in force.
// The broker that runs on the directory itself is found without a record.
func (s *Space) recordServers() error {
	if s.req.Server == "" || s.unlocked {
		return nil
	}
	known, err := s.dir.Servers()
	if err != nil {
		return err
	}
	var fresh []trust.Server
	for _, url := range strings.Split(connect.Redacted(s.req.Server), ",") {
		server := trust.Server{Address: address(url), By: contacted}
		if !slices.Contains(known, server) {
			fresh = append(fresh, server)
		}
	}
	if len(fresh) == 0 {
		return nil
	}
	running, err := s.dir.RunningBroker(s.env.Context)
	if running != nil && len(s.told()) < 2 && s.dialer.reached[running.ServerID] != "" {
		return nil
	}
	if err != nil && !errors.Is(err, trust.ErrLocked) {
		return err
	}
	return s.dir.RecordServers(fresh...)
}

// address is a URL as the list of servers has it: a configuration names the same server without a scheme.
func address(url string) string {
	return strings.TrimPrefix(strings.TrimPrefix(url, "nats://"), "tls://")
}

// greetTime bounds how long a server of the list may take to say who it is.
const greetTime = time.Second

// missedServers are the servers of the directory's list that run, and are none of those that this run tells.
func (s *Space) missedServers() ([]string, error) {
	known, err := s.dir.Servers()
	if err != nil {
		return nil, err
	}
	way, err := connect.Way(s.system)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(s.env.Context, greetTime)
	defer cancel()
	told := serverIDs(s.servers)
	var out []string
	var wait sync.WaitGroup
	var lock sync.Mutex
	for _, k := range known {
		at := address(k.Address) // an earlier version kept tls://
		host, _, err := net.SplitHostPort(at)
		if err != nil || net.ParseIP(host).IsUnspecified() { // which machine that is on is not known
			continue
		}
		wait.Go(func() {
			found, err := way.Ask(ctx, at)
			lock.Lock()
			defer lock.Unlock()
			if err == nil && !slices.Contains(told, found.ID) {
				out = append(out, k.Address)
			}
		})
	}
	wait.Wait()
	slices.Sort(out)
	return out, nil
}

func (s *Space) errMissedServers(others []string) error {
	return exit.Refused(fmt.Errorf("these servers run and are not told: %s", strings.Join(others, ", ")),
		"name them with --server in a run of their own; or take them out of "+show.Path(filepath.Join(s.req.Dir, "servers.json")))
}

// checkTrustReachesServers refuses a change of trust of which no server would hear, where the directory has servers.
func (s *Space) checkTrustReachesServers() error {
	if s.broker == nil {
		if s.req.Offline {
			return exit.Usage(fmt.Errorf("--offline, and a broker runs on %s: %s", show.Path(s.req.Dir), connect.Redacted(s.dialer.url)),
				"leave it out: that broker is told")
		}
		return nil
	}
	return s.checkNoRemoteServers("")
}

// checkStreamsAreLocal refuses to work on the stores of the directory where commands have worked with servers elsewhere: nothing of it would reach them.
func (s *Space) checkStreamsAreLocal() error {
	if s.broker == nil {
		return nil
	}
	return s.checkNoRemoteServers(contacted)
}

// checkNoRemoteServers refuses a change that no server hears of, where the directory has servers and the change is not meant for it alone. by is how
// they came to be known; "" is any way.
func (s *Space) checkNoRemoteServers(by string) error {
	known, err := s.dir.Servers()
	if err != nil || s.req.Offline {
		return err
	}
	var at []string
	for _, k := range known {
		if (by == "" || k.By == by) && !slices.Contains(at, k.Address) {
			at = append(at, k.Address)
		}
	}
	if len(at) == 0 {
		return nil
	}
	err = fmt.Errorf("no server runs on %s, and these would not be told: %s", show.Path(s.req.Dir), strings.Join(at, ", "))
	if s.req.Streams {
		return exit.Refused(fmt.Errorf("no server runs on %s, and its streams are on %s", show.Path(s.req.Dir), strings.Join(at, ", ")),
			"name them with --server URL[,URL…]")
	}
	if s.applying {
		return exit.Refused(err, "name them with --server URL[,URL…], or change the directory alone with --offline")
	}
	if s.req.PlanOnly {
		fmt.Fprintf(s.env.Notes, "cotalctl: note: %s\n", err)
		return nil
	}
	if s.req.Restart {
		return exit.Refused(err, "with --offline the directory is changed; start every server anew then, on what cotalctl broker config prints")
	}
	return exit.Refused(err, "name them with --server URL[,URL…]; or change the directory alone with --offline, and tell them later: "+
		"cotalctl provision space "+s.name+" --server URL")
}

// RecordConfig keeps that a configuration was printed for a server that listens on an address.
func RecordConfig(env *Env, d *trust.Dir, address string) error {
	ctx, cancel := context.WithTimeout(env.Context, recordWait)
	defer cancel()
	unlock, err := d.Lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	return d.RecordServers(trust.Server{Address: address, By: "broker config"})
}

// recordWait is how long printing a configuration waits for another command that edits the directory.
const recordWait = 2 * time.Second

// Unproven is why the servers that answer may not be all that must take a change of trust; nil: they are all.
func (s *Space) Unproven() error { return s.unproven }

// findServers finds the servers that must take what is pushed, none where the broker runs in this process. A set that nothing proves
// complete leaves the reason in unproven: a server that was missed goes on trusting what is taken back. As many as the operator
// states are complete, also where others are known: they take it from these when they are back.
func (s *Space) findServers(stated int) error {
	if s.broker != nil {
		return nil
	}
	var snapshot *doctor.Snapshot
	err := s.asDoctor(func(nc *nats.Conn) (err error) {
		if snapshot, err = doctor.Gather(s.env.Context, nc, doctor.Options{Timeout: s.dialer.timeout, Now: s.env.Now, Servers: stated}); err != nil {
			return connect.Explained("gather", err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	report := doctor.Judge(snapshot, doctor.Floors{}, doctor.Expect{Servers: stated})
	if err := clocksAgree(report); err != nil {
		return err
	}
	s.servers = report.Servers
	if len(s.servers) == 0 {
		return exit.Failed(errors.New("no server answers the directory's "+s.contract.Roles[contract.RoleDoctor]+" credential"), "see what cotalctl doctor says")
	}
	if report.Complete || stated > 0 && stated == len(s.servers) {
		others, err := s.missedServers()
		if err == nil && len(others) > 0 {
			s.unproven = s.errMissedServers(others)
		}
		return err
	}
	for _, c := range report.Checks {
		if c.Status != doctor.Pass {
			s.unproven = exit.Refused(fmt.Errorf("servers that must take it, got %s, want %s", c.Got, c.Want),
				cmp.Or(c.Hint, "see what cotalctl doctor says")+"; or state how many there are now with --servers N")
			return nil
		}
	}
	return exit.Failed(errors.New("which servers there are cannot be established"), "see what cotalctl doctor says")
}
