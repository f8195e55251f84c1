// Package aeptest starts a space of the contract aep-0.1 inside a test: real servers on loopback, a logins file, and any number of
// instances of the endpoint.
package aeptest

import (
	"cmp"
	"context"
	"crypto/rand"
	"io"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	aeplogin "github.com/cotalctl/cotalctl/broker/aep/login"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/aepd"
	"github.com/cotalctl/cotalctl/internal/embedded"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/loader"
	"github.com/cotalctl/cotalctl/internal/natstest"
	"github.com/cotalctl/cotalctl/internal/space"
	"github.com/cotalctl/cotalctl/internal/trust"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// Name is the name of every test's space.
const Name aep.Space = "main"

// patience is how long a test waits for what must happen, on a busy machine.
const patience = time.Minute

// Options describe a space.
type Options struct {
	Servers   int               // 1 if 0; with more, every stream has that many replicas
	Processes bool              // the servers are stock ones in processes of their own, which a test can kill
	Settings  map[string]string // choices of the contract, as provision space --set takes them
}

// Space is a provisioned space with a logins file. All of it ends with the test.
type Space struct {
	URL        string // of all servers
	Dir        string
	LoginsFile string
	Processes  []*natstest.Process // with Options.Processes

	t        testing.TB
	env      *space.Env
	request  space.Request
	dir      *trust.Dir
	resident *space.Resident
	server   *embedded.Server
	port     int
	cluster  *embedded.Cluster

	mu             sync.Mutex
	logins         []entry
	issuers, rules string // further lines of the logins file
	tokens         map[string]string
	instances      []*Instance
}

// Instance is a running endpoint of the space.
type Instance struct {
	*aepd.Instance
	space *Space
}

func (s *Space) ok(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// New starts the servers of a space, and no instance. Its logins are those that [Space.Token] lists.
func New(t testing.TB, o Options) *Space {
	t.Helper()
	life, end := context.WithCancel(context.Background()) // the test's own context ends before the cleanups that need the space
	t.Cleanup(end)
	folder := t.TempDir()
	s := &Space{t: t, Dir: filepath.Join(folder, ".cotal"), LoginsFile: filepath.Join(folder, "logins.yaml"), port: -1,
		tokens: map[string]string{}, env: &space.Env{Context: life, Now: time.Now, Rand: rand.Reader, Notes: io.Discard}}
	s.request = space.Request{Dir: s.Dir, Name: string(Name), Timeout: patience, Settings: o.Settings, Choice: space.Choice{Contract: aepd.Contract}}
	s.startServers(cmp.Or(o.Servers, 1), o.Processes, folder)
	s.request.Server = s.URL
	var err error
	s.resident, err = space.Reside(s.env, s.request)
	s.ok(err)
	s.addUsual()
	return s
}

func (s *Space) startServers(n int, processes bool, folder string) {
	s.ok(s.provision(n == 1 && !processes)) // other servers need the directory first
	var err error
	s.dir, err = trust.Open(s.Dir)
	s.ok(err)
	if processes {
		s.startProcesses(n, folder)
		return
	}
	if n == 1 {
		s.StartServer(0)
		s.t.Cleanup(func() { s.StopServer(0) })
		s.URL = s.server.ClientURL()
		address, err := url.Parse(s.URL)
		s.ok(err)
		s.port, _ = strconv.Atoi(address.Port())
		return
	}
	s.cluster, err = embedded.StartCluster(s.env.Context, s.dir, filepath.Join(folder, "stores"), n)
	s.ok(err)
	s.t.Cleanup(s.cluster.Shutdown)
	s.URL = strings.Join(s.cluster.URLs(), ",")
	s.request.Server, s.request.Replicas = s.URL, n
	s.ok(s.provision(true))
}

func (s *Space) provision(apply bool) error {
	prepared, err := space.Prepare(s.env, s.request)
	if err != nil {
		return err
	}
	defer prepared.Close()
	if !apply {
		return nil
	}
	change, err := prepared.Provision()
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
	s.ok(s.server.Shutdown())
}

// StartServer starts a stopped server on its store and port. It waits for no leader and no instance: see [Space.AwaitReady].
func (s *Space) StartServer(i int) {
	if s.cluster != nil {
		s.ok(s.cluster.Start(s.env.Context, i))
		return
	}
	server, err := embedded.Start(s.env.Context, embedded.Options{Dir: s.dir, Announce: true, Config: trust.ServerOptions{Port: s.port}})
	s.ok(err)
	s.server = server
}

// RestartServer stops server i, starts it again, and waits for the instances.
func (s *Space) RestartServer(i int) {
	s.StopServer(i)
	s.StartServer(i)
	s.AwaitReady()
}

// AwaitReady waits until every running instance is ready and hears from the stream's leader.
func (s *Space) AwaitReady() {
	s.t.Helper()
	for _, i := range s.running() {
		natstest.Await(s.t, func() string {
			if _, err := i.Log.Head(s.env.Context); err != nil || !i.Ready() {
				return "the instance " + i.URL
			}
			return ""
		})
	}
}

func (s *Space) running() []*Instance {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.instances)
}

// Config is what the edits of Serve change. Tests outside cmd/cotalctl cannot import its package.
type Config = aepd.Config

// Serve starts an instance on a free port. The edits may change its configuration.
func (s *Space) Serve(edit ...func(*aepd.Config)) *Instance {
	s.t.Helper()
	c := aepd.Config{Server: s.URL, Signers: aepd.DirSigners(s.dir), Log: warnings(s.t),
		Load: func() (*login.Rules, error) {
			return loader.Load(s.LoginsFile, loader.Options{Space: string(Name), Loaded: s.resident.Contract})
		}}
	for _, e := range edit {
		e(&c)
	}
	ctx, cancel := context.WithTimeout(s.env.Context, patience)
	defer cancel()
	started, err := aepd.Start(ctx, c)
	s.ok(err)
	i := &Instance{started, s}
	s.t.Cleanup(i.Stop)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.instances = append(s.instances, i)
	return i
}

// Stop ends the instance in good order.
func (i *Instance) Stop() {
	i.space.mu.Lock()
	i.space.instances = slices.DeleteFunc(i.space.instances, func(other *Instance) bool { return other == i })
	i.space.mu.Unlock()
	i.Instance.Stop()
}

// Login returns the login of a name at this instance. It is released when the space's test ends.
func (i *Instance) Login(name string) *aeplogin.Login {
	s := i.space
	s.t.Helper()
	l, err := i.Logins.Get(s.env.Context, s.Token(name))
	s.ok(err)
	s.t.Cleanup(l.Release)
	return l
}

// KeepLast has the stream drop all but its last n messages, from now on.
func (s *Space) KeepLast(n int64) {
	s.t.Helper()
	js, err := jetstream.New(s.Dial("cotalctl-provisioner", "main", nil))
	s.ok(err)
	stream, err := js.Stream(s.env.Context, Name.Stream())
	s.ok(err)
	config := stream.CachedInfo().Config
	config.MaxMsgs = n
	_, err = js.UpdateStream(s.env.Context, config)
	s.ok(err)
}

// Creds mints a native credential of a profile, and returns the text of its file. account is "main", "ledger", or "" for the
// profile's own.
func (s *Space) Creds(profile, account string, params map[string]any) []byte {
	s.t.Helper()
	minted, err := s.resident.Mint(s.env.Context, space.Duty{Profile: profile, Account: account, Values: params})
	s.ok(err)
	return minted.Text
}

// Dial connects natively, with a credential as for [Space.Creds]. The connection outlasts a restart of the servers.
func (s *Space) Dial(profile, account string, params map[string]any, options ...nats.Option) *nats.Conn {
	s.t.Helper()
	conn, err := s.resident.Dial(s.env.Context, space.Duty{Profile: profile, Account: account, Values: params}, options...)
	s.ok(err)
	s.t.Cleanup(conn.Close)
	return conn
}
