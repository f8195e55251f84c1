//go:build integration

package needs

import (
	"context"
	"crypto/rand"
	"io"
	"log/slog"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/needs"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/testspace"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/evictord"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/programs"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/servicesd"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	builtIn           = "cotal-v0.5"
	name     ep.Space = "main"
	bound             = 4 << 20   // of each stream of messages
	diskSize          = 8 * bound // the plane derives the same bound from it, and keeps a reserve
)

type params = map[string]any

func TestMain(m *testing.M) { rig.Main(m) }

func must[T any](v T, err error) func(testing.TB) T { return natstest.Must(v, err) }

func equal[T any](t *testing.T, what string, want, got T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

// site is a space whose processes reach their server only through a tap.
type site struct {
	t        *testing.T
	ctx      context.Context
	dir      string
	url      string // for the test's own clients
	server   *server.Server
	tap      *tap
	env      *space.Env
	space    *servicehandle.Resident
	plane    *plane.Server
	operator *api.Client
}

// newSite provisions a space, and starts its evictor and its plane.
func newSite(t *testing.T, contract, topology string, maxBytes int64) *site {
	ctx, cancel := context.WithTimeout(t.Context(), 5*rig.Patience)
	t.Cleanup(cancel)
	s := &site{t: t, ctx: ctx, dir: filepath.Join(t.TempDir(), "D")}
	s.env = &space.Env{Context: context.Background(), Now: time.Now, Rand: rand.Reader, Notes: io.Discard}
	s.operator = api.Operator(s.dir, string(name))
	rig.Command(t, 0, "provision", "space", "main", "--contract", contract, "--topology", topology, "--dir", s.dir)
	s.startServer()
	s.provision(maxBytes)
	s.space = must(servicehandle.Open(s.env, s.request(s.url)))(t)

	evictor := must(evictord.New(evictord.Config{Dir: s.dir, AuthTimeout: time.Millisecond, Timeout: rig.Patience, Log: slog.New(slog.DiscardHandler)}))(t)
	url := s.tap.listen(t, "evictor")
	s.background(func(ctx context.Context) error { return evictor.Run(ctx, url) })
	natstest.Until(t, "the evictor", evictor.Ready)

	request := s.request(s.tap.listen(t, "plane"))
	s.plane = must(plane.Start(plane.Config{Env: s.env, Space: request, Web: plane.Web{Address: "127.0.0.1:0"}, Log: testspace.Warnings(t)}))(t)
	t.Cleanup(func() { _ = s.plane.Close() }) // its claim disappears with the server
	return s
}

func (s *site) request(url string) space.Request {
	return space.Request{Dir: s.dir, Name: string(name), Server: url, Timeout: rig.Patience}
}

// provision does what provision space does, but also takes a bound below 16 MiB.
func (s *site) provision(maxBytes int64) {
	request := s.request(s.tap.listen(s.t, needs.Provisioner))
	request.Limits.MaxBytes = maxBytes
	opened := must(space.Open(s.env, request, space.ToProvision))(s.t)
	defer opened.Close()
	natstest.OK(s.t, must(space.Provision(opened))(s.t).Apply())
}

// startServer starts a server on an empty store, so that the provisioner has to create everything.
func (s *site) startServer() {
	t := s.t
	config := must(must(keydir.Open(s.dir))(t).ServerConfig(keydir.ServerOptions{Port: -1}))(t)
	options := &server.Options{}
	natstest.OK(t, options.ProcessConfigString(string(config)))
	options.Host = "127.0.0.1"
	options.NoSigs = true
	options.PidFile = ""
	options.PortsFileDir = ""
	options.StoreDir = t.TempDir()
	options.JetStreamMaxStore = diskSize
	s.server = must(server.NewServer(options))(t)
	s.server.Start()
	t.Cleanup(s.server.WaitForShutdown)
	t.Cleanup(s.server.Shutdown)
	if !s.server.ReadyForConnections(rig.Patience) {
		t.Fatal("the server has not started")
	}
	s.tap = &tap{server: s.server.Addr().String()}
	s.url = s.tap.listen(t, "")
}

// background runs a process until stop is called or the test ends.
func (s *site) background(run func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		if err := run(ctx); err != nil && ctx.Err() == nil {
			s.t.Error(err)
		}
	})
	stop = func() {
		cancel()
		running.Wait()
	}
	s.t.Cleanup(stop)
	return stop
}

func (s *site) startServices(list ...programs.Program) (stop func()) {
	p := servicesd.New(servicesd.Config{Plane: s.operator, Server: s.tap.listen(s.t, "services"), Log: testspace.Warnings(s.t),
		Services: append(services.All(), programs.Manager(list))})
	stop = s.background(p.Run)
	natstest.Until(s.t, "the services", p.Working)
	return stop
}

// command runs cotalctl, and counts its traffic for the given process.
func (s *site) command(process string, args ...string) {
	s.t.Helper()
	rig.Command(s.t, 0, append(args, "--dir", s.dir, "--server", s.tap.listen(s.t, process), "--timeout", "1m")...)
}

// dial connects for the test itself.
func (s *site) dial(profile, account string, values params) *nats.Conn {
	if len(s.space.Topology.Accounts) == 1 {
		account = ""
	}
	nc := must(s.space.Dial(s.ctx, servicehandle.Duty{Profile: profile, Account: account, Values: values}))(s.t)
	s.t.Cleanup(nc.Close)
	return nc
}

// agent can send through package cotal, and past it.
type agent struct {
	*cotal.Conn
	raw    *nats.Conn
	secret string
}

func (s *site) agent(actor string, p params) agent {
	s.t.Helper()
	in := api.Activation{Operation: api.Operation{Who: api.Who{Name: actor}, Creds: true, Secret: true}, Grants: api.Grants{Params: p}}
	return s.connect(must(api.Activate.Call(s.ctx, s.operator, in))(s.t))
}

func (s *site) connect(issued api.Outcome) agent {
	connected := make(chan *nats.Conn, 16)
	options := cotal.NATS(nats.Timeout(rig.Patience), nats.ConnectHandler(func(nc *nats.Conn) { connected <- nc }))
	c := must(cotal.Connect(s.url, cotal.Credentials([]byte(issued.Creds)), cotal.NoTasks(), options))(s.t)
	s.t.Cleanup(c.Close)
	return agent{c, <-connected, issued.Secret}
}
