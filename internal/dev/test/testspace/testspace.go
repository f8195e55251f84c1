// Package testspace starts the servers of a provisioned space inside a test. The rigs of the protocols build on it.
package testspace

import (
	"cmp"
	"context"
	"crypto/rand"
	"io"
	"log/slog"
	"net/url"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/core/space/embedded"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spaceservers"
)

// Patience is how long a test waits for what must happen, on a busy machine.
const Patience = natstest.Patience

// Options describe a space.
type Options struct {
	Name, Contract string
	Topology       string            // the contract's default if empty
	Servers        int               // 1 if 0; with more, every stream has that many replicas
	Processes      bool              // the servers are stock ones in processes of their own, which a test can kill
	Settings       map[string]string // choices of the contract, as provision space --set takes them
}

// Space is a provisioned space with its servers. All of it ends with the test.
type Space struct {
	URL       string // lists all servers
	Dir       string
	Processes []*natstest.Process // set only if Options.Processes is
	Resident  *servicehandle.Resident
	Env       *space.Env
	Request   space.Request   // names the space and its servers
	Context   context.Context // ends after the test's cleanups, unlike the test's own

	t       testing.TB
	dir     *keydir.Dir
	server  *embedded.Server
	port    int
	cluster *natstest.Servers
}

// New provisions a space and starts its servers.
func New(t testing.TB, o Options) *Space {
	t.Helper()
	life, end := context.WithCancel(context.Background())
	t.Cleanup(end)
	folder := t.TempDir()
	s := &Space{t: t, Dir: filepath.Join(folder, ".cotal"), Context: life, port: -1,
		Env: &space.Env{Context: life, Now: time.Now, Rand: rand.Reader, Notes: io.Discard}}
	s.Request = space.Request{Dir: s.Dir, Name: o.Name, Timeout: Patience, Settings: o.Settings, Choice: record.Choice{Contract: o.Contract, Topology: o.Topology}}
	if o.Contract == "aep-0.1" {
		s.Request.Limits.MaxBytes = 1 << 30 // the contract's 8 GiB would need 11 GiB of free disk
	}
	s.startServers(cmp.Or(o.Servers, 1), o.Processes)
	s.Request.Server = s.URL
	s.Resident = natstest.Must(servicehandle.Open(s.Env, s.Request))(s.t)
	return s
}

// Warnings returns a log that writes warnings and errors into the test's output.
func Warnings(t testing.TB) *slog.Logger {
	return slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
}

func (s *Space) startServers(n int, processes bool) {
	natstest.OK(s.t, s.provision(s.Request)) // first, because the servers read their operator and settings from the directory
	s.dir = natstest.Must(keydir.Open(s.Dir))(s.t)
	if n == 1 && !processes { // the built-in broker, which commands find by the directory
		s.StartServer(0)
		s.t.Cleanup(func() { s.StopServer(0) })
		s.URL = s.server.ClientURL()
		address := natstest.Must(url.Parse(s.URL))(s.t)
		s.port, _ = strconv.Atoi(address.Port())
		return
	}
	plan := spaceservers.Plan(s.t, s.dir, n)
	plan.Processes = processes
	s.cluster = natstest.StartServers(s.t, plan)
	s.URL, s.Processes = s.cluster.URL(), s.cluster.Processes
	s.Request.Server, s.Request.Replicas = s.URL, n
	natstest.OK(s.t, s.provision(s.Request))
}

// Another provisions a further space like this one, in the same directory and on the same servers.
func (s *Space) Another(name string) *servicehandle.Resident {
	s.t.Helper()
	request := s.Request
	request.Name = name
	natstest.OK(s.t, s.provision(request))
	return natstest.Must(servicehandle.Open(s.Env, request))(s.t)
}

func (s *Space) provision(request space.Request) error {
	prepared, err := space.Open(s.Env, request, space.ToProvision)
	if err != nil {
		return err
	}
	defer prepared.Close()
	change, err := space.Provision(prepared)
	if err != nil {
		return err
	}
	return change.Apply()
}

// StopServer stops server i, counted from 0, if it runs.
func (s *Space) StopServer(i int) {
	if s.cluster != nil {
		s.cluster.Stop(i)
		return
	}
	natstest.OK(s.t, s.server.Shutdown())
}

// StartServer starts a stopped server on its store and port. It waits for no leader and no instance.
func (s *Space) StartServer(i int) {
	if s.cluster != nil {
		s.cluster.Start(i)
		return
	}
	s.server = natstest.Must(embedded.Start(s.Context, embedded.Options{Dir: s.dir, Announce: true, Config: keydir.ServerOptions{Port: s.port}}))(s.t)
}

// AwaitServers waits until the servers that run are ready again, after one has stopped or started.
func AwaitServers(s *Space) {
	s.t.Helper()
	if s.cluster != nil {
		s.cluster.AwaitReady()
	}
}

// Creds mints a native credential of a profile, and returns the text of its file. An empty account is the
// profile's own.
func (s *Space) Creds(profile, account string, params map[string]any) []byte {
	s.t.Helper()
	minted := natstest.Must(s.Resident.Mint(s.Context, servicehandle.Duty{Profile: profile, Account: account, Values: params}))(s.t)
	return minted.Text
}

// Dial connects natively, with a credential as for [Space.Creds]. The connection outlasts a restart of the servers.
func (s *Space) Dial(profile, account string, params map[string]any, options ...nats.Option) *nats.Conn {
	s.t.Helper()
	conn := natstest.Must(s.Resident.Dial(s.Context, servicehandle.Duty{Profile: profile, Account: account, Values: params}, options...))(s.t)
	s.t.Cleanup(conn.Close)
	return conn
}
