package natstest

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
)

// Plan says which servers StartServers runs.
type Plan struct {
	Size      int
	Processes bool // run stock servers as child processes, which a test can freeze and kill
	// Config returns a server's configuration with the name and port of its place, and its data in the folder store. It is called at every
	// start. The rig adds routes and storage limits.
	Config func(at Place, store string) string
	Users  func() []Creds // returns the users for [AwaitReady]

	// These apply only to processes.
	Program string // the path of nats-server; by default the version that the tests link
	Folder  string // where the configurations are written, as n1.conf and so on; by default in a new folder for each
	Relayed bool   // the routes go through relays, so that [Servers.Cut] works
}

// Servers is a cluster on the caller's configuration. It has either Embedded or Processes, as the plan says.
type Servers struct {
	Embedded  []*Server // without Account and System
	Processes []*Process

	t      testing.TB
	plan   Plan
	places []Place
	stores []string
	relays *relays
}

// StartServers runs the servers of a plan in [Places] until the test ends, and returns when they are ready.
func StartServers(t testing.TB, plan Plan) *Servers {
	t.Helper()
	s := &Servers{t: t, plan: plan, places: Places(t, plan.Size)}
	if plan.Relayed {
		s.relays = startRelays(t, &s.places[0].clusters[0])
	}
	if ownNetwork != nil && plan.Processes {
		s.places[0].clusters[0].machines = ownNetwork.plugIn(plan.Size)
	}
	var configs []string // all are made first, because a server that waits long for its peers loses its first election
	for i, at := range s.places {
		s.stores = append(s.stores, t.TempDir())
		configs = append(configs, plan.Config(at, s.stores[i]))
	}
	t.Cleanup(func() {
		for _, running := range s.Embedded {
			running.Stop()
		}
	})
	for i, at := range s.places {
		if plan.Processes {
			s.Processes = append(s.Processes, s.spawn(at, configs[i]))
		} else {
			s.Embedded = append(s.Embedded, s.embed(at, configs[i]))
		}
	}
	for _, p := range s.Processes {
		OK(t, p.awaitReady())
	}
	HastenElection(t, s.Embedded)
	s.AwaitReady()
	return s
}

// spawn is startAt with the program and the folder of the plan.
func (s *Servers) spawn(at Place, config string) *Process {
	s.t.Helper()
	file := filepath.Join(cmp.Or(s.plan.Folder, s.t.TempDir()), at.Name+".conf")
	OK(s.t, os.WriteFile(file, []byte(Limited(config)+"\n"+at.Links()), 0o600))
	return startProcess(s.t, at, s.plan.Program, file)
}

// embed leaves the stop to the cleanup of StartServers, so that a restarted server too outlives the clients that the test has made since.
func (s *Servers) embed(at Place, config string) *Server {
	s.t.Helper()
	opts := &server.Options{}
	OK(s.t, opts.ProcessConfigString(config))
	opts.PidFile, opts.PortsFileDir = "", ""
	at.apply(opts)
	return launch(s.t, opts)
}

// URL lists the client URLs of all servers.
func (s *Servers) URL() string {
	var all []string
	for _, at := range s.places {
		all = append(all, at.URL())
	}
	return strings.Join(all, ",")
}

// Stop stops server i, counted from 0, if it runs.
func (s *Servers) Stop(i int) {
	s.t.Helper()
	if s.plan.Processes {
		s.Processes[i].Stop()
		return
	}
	s.Embedded[i].Stop()
}

// Start starts a stopped server on its store and ports. It does not wait for the cluster.
func (s *Servers) Start(i int) {
	s.t.Helper()
	at := s.places[i]
	config := s.plan.Config(at, s.stores[i])
	if s.plan.Processes {
		s.Processes[i].Edit(func(string) string { return Limited(config) + "\n" + at.Links() })
		s.Processes[i].Restart()
		return
	}
	s.Embedded[i] = s.embed(at, config)
}

// AwaitReady is [AwaitReady] for the servers that run. None may be frozen.
func (s *Servers) AwaitReady() {
	s.t.Helper()
	nodes := runningNodes(s.Processes)
	for _, one := range s.Embedded {
		if one.Running() {
			nodes = append(nodes, one)
		}
	}
	AwaitReady(s.t, nodes, s.plan.Users()...)
}
