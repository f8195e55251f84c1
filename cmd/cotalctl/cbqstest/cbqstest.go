// Package cbqstest starts a space of the contract cbqs-v2 inside a test: real servers on loopback that sync every write, a reference
// chain with a registered provider, and any number of instances of the broker.
//
// To run an instance as a process, which a test can kill or freeze, start cotalctl with [Space.ServeArgs]. It prints one line for each
// role that it takes, which [ParseRole] reads.
package cbqstest

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/chain"
	"github.com/cotalctl/cotalctl/broker/cbqs/keyfile"
	"github.com/cotalctl/cotalctl/broker/cbqs/refchain"
	"github.com/cotalctl/cotalctl/internal/base/daemon"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/testspace"
	"github.com/cotalctl/cotalctl/internal/proto/cbqs/cbqsd"
	"github.com/cotalctl/cotalctl/wire/cbqs"
	"github.com/cotalctl/cotalctl/wire/cbqs/dial"
)

// Name is the name of every test's space.
const Name = "main"

// Patience is the timeout for expected events. It is long enough for a busy machine.
const Patience = testspace.Patience

// Options describe a space.
type Options struct {
	Servers   int  // 1 if 0; with more, every stream has that many replicas
	Processes bool // the servers are stock ones in processes of their own, which a test can kill
}

// Space is a provisioned space with a chain. All of it is removed when the test ends.
//
// It also has URL, Dir, Processes, Resident, Context, StopServer, StartServer, Creds and Dial. The accounts are "store" and "front".
type Space struct {
	*testspace.Space
	Chain           *refchain.Chain
	ChainURL        string
	Provider        cbqs.Address
	ProviderKey     ed25519.PrivateKey
	ProviderKeyFile string
	CertFile        string // self-signed certificate of every instance, for 127.0.0.1 and localhost
	KeyFile         string
	Policy          dial.Policy  // admits loopback and trusts the certificate
	HTTP            *http.Client // the client for the probes

	t     testing.TB
	shift atomic.Int64 // offset of the clock

	chainMu   sync.Mutex // makes a change of silent or suspended atomic with its block
	silent    bool
	suspended map[cbqs.ID]bool

	mu        sync.Mutex
	instances []*Instance
}

// Instance is a running broker of the space.
type Instance struct {
	*cbqsd.Instance
	space *Space
}

// Config is an alias of cbqsd.Config for tests in other modules, which cannot import that package.
type Config = cbqsd.Config

// NewKey returns a new key.
func NewKey() ed25519.PrivateKey {
	_, key, _ := ed25519.GenerateKey(nil) // the system's randomness never fails
	return key
}

// New starts the servers and the chain of a space, and no instance. It skips the test under -short.
func New(t testing.TB, o Options) *Space {
	t.Helper()
	if testing.Short() {
		t.Skip("starts a server")
	}
	folder := t.TempDir()
	s := &Space{t: t, ProviderKey: NewKey(), suspended: map[cbqs.ID]bool{}, ProviderKeyFile: filepath.Join(folder, "provider.key"),
		CertFile: filepath.Join(folder, "cert.pem"), KeyFile: filepath.Join(folder, "key.pem"),
		Space: testspace.New(t, testspace.Options{Name: Name, Contract: cbqsd.Contract, Servers: o.Servers, Processes: o.Processes})}
	natstest.OK(t, keyfile.WriteKey(s.ProviderKeyFile, s.ProviderKey))
	natstest.OK(t, natstest.WriteCertificate(folder, "127.0.0.1", "localhost"))
	pem, err := os.ReadFile(s.CertFile)
	natstest.OK(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	s.Policy = dial.Policy{AllowLoopback: true, TLS: &tls.Config{RootCAs: roots}}
	s.HTTP = &http.Client{Timeout: Patience, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}}
	s.startChain()
	return s
}

// Start starts an instance on a free port, and does not wait for it. Each edit function may change the configuration first.
//
// The instance assumes a block time of one second. It does not ask the servers for their settings, unless an edit sets Servers.Check.
// When the instance becomes the writer, its endpoint is registered on the chain as the provider's endpoint.
func (s *Space) Start(edit ...func(*Config)) *Instance {
	s.t.Helper()
	source, err := chain.Open(s.ChainURL)
	natstest.OK(s.t, err)
	c := Config{Servers: cbqsd.FromDir(s.Resident), Chain: source, Provider: s.Provider, Keys: []ed25519.PrivateKey{s.ProviderKey},
		BlockTime: time.Second, Now: s.Now, Log: testspace.Warnings(s.t), Became: func(i *cbqsd.Instance, role cbqsd.Role) error {
			if role != cbqsd.Writer || i.Endpoint[:4] != "wss:" {
				return nil
			}
			return s.Chain.Submit(s.Provider, &cbqs.UpdateProvider{Endpoints: &[]string{i.Endpoint}}).Err
		}}
	c.Servers.Check = nil
	c.TLS, err = daemon.ServerTLS(s.CertFile, s.KeyFile, "", c.Log)
	natstest.OK(s.t, err)
	for _, e := range edit {
		e(&c)
	}
	started, err := cbqsd.Start(context.Background(), c)
	natstest.OK(s.t, err)
	s.t.Cleanup(started.Stop)
	i := &Instance{started, s}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.instances = append(s.instances, i)
	return i
}

// Serve starts an instance, and waits until it is the writer.
func (s *Space) Serve(edit ...func(*Config)) *Instance {
	s.t.Helper()
	i := s.Start(edit...)
	i.AwaitWriter()
	return i
}

// Standby starts an instance beside a writer, and waits until it is a standby.
func (s *Space) Standby(edit ...func(*Config)) *Instance {
	s.t.Helper()
	i := s.Start(edit...)
	i.AwaitStandby()
	return i
}

// AwaitWriter waits until the instance is the writer and ready.
func (i *Instance) AwaitWriter() {
	i.space.t.Helper()
	i.await(cbqsd.Writer, func() bool { return i.Ready() == nil })
}

// AwaitStandby waits until the instance is a standby.
func (i *Instance) AwaitStandby() {
	i.space.t.Helper()
	i.await(cbqsd.Standby, func() bool { return true })
}

func (i *Instance) await(role cbqsd.Role, and func() bool) {
	t := i.space.t
	t.Helper()
	natstest.Await(t, func() string {
		if i.Role() == role && and() {
			return ""
		}
		ctx, cancel := context.WithTimeout(i.space.Context, 2*time.Millisecond)
		defer cancel()
		natstest.OK(t, i.Wait(ctx))
		return fmt.Sprintf("the instance is %s, want %s: %v", i.Role(), role, i.Ready())
	})
}

func (s *Space) started() []*Instance {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.instances)
}

// ServeArgs returns the arguments with which cotalctl serves the space on a free port. More flags may follow, such as
// --takeover 500ms, or a second --listen. The process has the real clock, and its endpoint is not put on the chain.
func (s *Space) ServeArgs() []string {
	return []string{"cbqs", "serve", "--dir", s.Dir, "--server", s.URL, "--chain", s.ChainURL, "--key", s.ProviderKeyFile,
		"--provider", s.Provider.String(), "--https-cert", s.CertFile, "--https-key", s.KeyFile, "--listen", "127.0.0.1:-1"}
}

// ParseRole reads a line that cotalctl cbqs serve prints: "writer of space main on wss://127.0.0.1:1234/ws", or the same with
// "standby". For another line both results are empty.
func ParseRole(line string) (role, endpoint string) {
	if found := regexp.MustCompile(`^(writer|standby) of space \S+ on (\S+)`).FindStringSubmatch(line); found != nil {
		return found[1], found[2]
	}
	return "", ""
}
