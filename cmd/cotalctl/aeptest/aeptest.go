// Package aeptest starts a space of the contract aep-0.1 inside a test: real servers on loopback, a logins file, and any number of
// instances of the endpoint.
package aeptest

import (
	"context"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	aeplogin "github.com/cotalctl/cotalctl/broker/aep/login"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/testspace"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/loader"
	"github.com/cotalctl/cotalctl/internal/proto/aep/aepd"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// Name is the name of every test's space.
const Name aep.Space = "main"

// Options describe a space.
type Options struct {
	Servers   int  // 1 if 0; with more, every stream has that many replicas
	Processes bool // the servers are stock ones in processes of their own, which a test can kill
}

// Space is a provisioned space with a logins file. All of it is removed when the test ends.
type Space struct {
	*testspace.Space
	LoginsFile string

	t testing.TB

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

// New starts the servers of a space, but no instance of the endpoint. The space has the logins that [Space.Token] lists.
func New(t testing.TB, o Options) *Space {
	t.Helper()
	s := &Space{t: t, tokens: map[string]string{}, Space: testspace.New(t,
		testspace.Options{Name: string(Name), Contract: aepd.Contract, Servers: o.Servers, Processes: o.Processes})}
	s.LoginsFile = filepath.Join(filepath.Dir(s.Dir), "logins.yaml")
	s.addUsual()
	return s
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
			if _, err := i.Log.Head(s.Context); err != nil || !i.Ready() {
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

// Config is an alias for tests in other modules, which cannot import package aepd.
type Config = aepd.Config

// Serve starts an instance on a free port. Each edit function may change the instance's configuration first.
func (s *Space) Serve(edit ...func(*aepd.Config)) *Instance {
	s.t.Helper()
	c := aepd.Config{Server: s.URL, Signers: aepd.DirSigners(s.Resident.Dir), Log: testspace.Warnings(s.t),
		Load: func() (*login.Rules, error) {
			return loader.Load(s.LoginsFile, loader.Options{Space: string(Name), Loaded: s.Resident.Contract})
		}}
	for _, e := range edit {
		e(&c)
	}
	ctx, cancel := context.WithTimeout(s.Context, testspace.Patience)
	defer cancel()
	started, err := aepd.Start(ctx, c)
	natstest.OK(s.t, err)
	i := &Instance{started, s}
	s.t.Cleanup(i.Stop)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.instances = append(s.instances, i)
	return i
}

// Stop shuts the instance down gracefully.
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
	l, err := i.Logins.Get(s.Context, s.Token(name))
	natstest.OK(s.t, err)
	s.t.Cleanup(l.Release)
	return l
}

// KeepLast limits the stream to its last n messages.
func (s *Space) KeepLast(n int64) {
	s.t.Helper()
	js, err := natstest.JetStream(s.Dial("cotalctl-provisioner", "main", nil))
	natstest.OK(s.t, err)
	stream, err := js.Stream(s.Context, Name.Stream())
	natstest.OK(s.t, err)
	config := stream.CachedInfo().Config
	config.MaxMsgs = n
	_, err = js.UpdateStream(s.Context, config)
	natstest.OK(s.t, err)
}
