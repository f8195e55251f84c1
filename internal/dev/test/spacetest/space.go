// Package spacetest provisions a space on test servers and connects with credentials minted as cotalctl mints them, so that tests can ask
// the broker what a profile may do. Start with [New] in space.go; holder.go has the connections.
package spacetest

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// Patience is the timeout for one reply of the broker, generous enough for a busy machine.
const Patience = natstest.Patience

// Space is a provisioned space on one server or one cluster.
type Space struct {
	Contract *contract.Contract
	Topology *contract.Topology
	Name     string
	Servers  []*natstest.Server

	Fleet *natstest.Fleet // set instead of Servers by NewStock

	replicas int
	settings map[string]string
	accounts map[string]*natstest.Account
}

// New provisions a space "main" of the contract in a topology on n servers, with as many replicas. The settings are the defaults
// of the contract.
func New(t testing.TB, c *contract.Contract, topology string, n int) *Space {
	t.Helper()
	s := signed(t, c, topology, n, false)
	if err := s.Plan(t).Apply(bounded(t), nil); err != nil {
		t.Fatal(err)
	}
	return s
}

// signed starts n servers and signs a topology's accounts, but provisions nothing. Servers with their own resolvers know only the system
// account.
func signed(t testing.TB, c *contract.Contract, topology string, n int, own bool) *Space {
	t.Helper()
	s := &Space{Contract: c, Name: "main", replicas: n, settings: map[string]string{}, accounts: map[string]*natstest.Account{}}
	var ok bool
	if s.Topology, ok = c.Topology(topology); !ok {
		t.Fatalf("contract %s has no topology %q", c.Name, topology)
	}
	switch {
	case n == 1 && own:
		s.Servers = []*natstest.Server{natstest.Start(t, natstest.FullResolver(t))}
	case n == 1:
		s.Servers = []*natstest.Server{natstest.Start(t)}
	case own:
		s.Servers = natstest.StartCluster(t, n, natstest.FullResolver(t))
	default:
		s.Servers = natstest.StartCluster(t, n)
	}
	s.accounts[contract.SystemAccount] = s.Servers[0].System
	for _, name := range s.Topology.Accounts {
		s.accounts[name] = s.Servers[0].NewAccount(t, name)
	}
	if n > 1 && !own {
		s.awaitServers(t)
	}
	for _, name := range sorted.Keys(c.Settings) {
		maps.Copy(s.settings, c.Settings[name].Values[c.Settings[name].Default])
	}
	return s
}

// Plan compares the space with its contract.
func (s *Space) Plan(t testing.TB) *provision.Plan {
	t.Helper()
	plan, err := s.Session(t).Plan(bounded(t), nil)
	if err != nil {
		t.Fatal(err)
	}
	return plan
}

// Session returns a provisioning session that uses the contract's provisioning profiles.
func (s *Space) Session(t testing.TB) *provision.Session {
	t.Helper()
	sp := &provision.Space{Contract: s.Contract, Topology: s.Topology, Name: s.Name, Settings: s.settings, Replicas: s.replicas}
	sp.Connect = func(_ context.Context, account, profile string, in compile.Input) (*provision.Conn, error) {
		cred, err := s.mint(account, profile, in)
		if err != nil {
			return nil, err
		}
		text, err := cred.Creds()
		if err != nil {
			return nil, err
		}
		return provision.Dial(context.Background(), s.URL(0), nats.UserCredentialBytes(text), nats.CustomInboxPrefix("_INBOX_"+cred.PublicKey),
			nats.Timeout(Patience), nats.MaxReconnects(0))
	}
	session := sp.Open()
	t.Cleanup(session.Close)
	return session
}

// Provision creates the resources of one lifecycle, as "provision principal" does.
func (s *Space) Provision(t testing.TB, lifecycle string, values map[string]any) {
	t.Helper()
	plan, err := s.Session(t).PlanLifecycle(bounded(t), lifecycle, s.input(values))
	if err != nil {
		t.Fatal(err)
	}
	if err := plan.Apply(bounded(t), nil); err != nil {
		t.Fatal(err)
	}
}

// Account is an account of the space's topology, or the system account.
func (s *Space) Account(t testing.TB, name string) *natstest.Account {
	t.Helper()
	a, ok := s.accounts[name]
	if !ok {
		t.Fatalf("topology %s has no account %q", s.Topology.Name, name)
	}
	return a
}

// Home returns the account of a resource or profile in the space's topology.
func (s *Space) Home(t testing.TB, id string) string {
	t.Helper()
	if r := s.Contract.Resources[id]; r != nil {
		return s.Topology.Account(id, r.Home)
	}
	p := s.Contract.Profiles[id]
	if p == nil {
		t.Fatalf("contract %s has neither resource nor profile %q", s.Contract.Name, id)
	}
	return s.Topology.Account(id, p.Home)
}

// Admin returns an unrestricted client in a resource's account, to prepare a test and check its result.
func (s *Space) Admin(t testing.TB, resource string) nats.JetStreamContext {
	t.Helper()
	nc := s.Servers[0].Connect(t, s.Account(t, s.Home(t, resource)).User(t, jwt.Permissions{}))
	js, err := natstest.LegacyJetStream(nc)
	if err != nil {
		t.Fatal(err)
	}
	return js
}

func (s *Space) input(values map[string]any) compile.Input {
	in := compile.Input{Values: map[string]any{compile.SpaceParam: s.Name}}
	for k, v := range values {
		in.Values[k] = v
	}
	return in
}

// set compiles the rows of a profile in one account.
func (s *Space) set(account, profile string, in compile.Input) (*compile.PermissionSet, error) {
	scope, err := compile.NewScope(s.Contract, s.Topology, s.Contract.Profiles[profile], in)
	if err != nil {
		return nil, err
	}
	return compile.Compile(scope, account)
}

func (s *Space) mint(account, profile string, in compile.Input) (*mint.Credential, error) {
	seed := make([]byte, 32)
	if _, err := rand.Read(seed); err != nil {
		return nil, err
	}
	user, err := nkeys.FromRawSeed(nkeys.PrefixByteUser, seed)
	if err != nil {
		return nil, err
	}
	if in.UserKey, err = user.PublicKey(); err != nil {
		return nil, err
	}
	set, err := s.set(account, profile, in)
	if err != nil {
		return nil, err
	}
	signer, err := s.accounts[account].Key.Seed()
	if err != nil {
		return nil, err
	}
	issuer, err := mint.NewIssuer(signer, s.accounts[account].PublicKey())
	if err != nil {
		return nil, err
	}
	return issuer.Mint(mint.Request{Set: set, Profile: s.Contract.Profiles[profile], Name: profile, UserSeed: seed, Now: time.Now()})
}

func bounded(t testing.TB) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), Patience)
	t.Cleanup(cancel)
	return ctx
}

// decode parses a JSON reply of the broker. An API error fails the test.
func decode(t testing.TB, what string, data []byte, out any) {
	t.Helper()
	if text := apiError(data); text != "" {
		t.Fatalf("%s: %s", what, text)
	}
	if out == nil {
		return
	}
	if err := json.Unmarshal(data, out); err != nil {
		t.Fatalf("%s: %v in %q", what, err, data)
	}
}

// apiError is the description of an API answer's error, or "".
func apiError(data []byte) string {
	var reply struct {
		Error *struct {
			Description string `json:"description"`
		} `json:"error"`
	}
	if err := json.Unmarshal(data, &reply); err != nil || reply.Error == nil {
		return ""
	}
	return strings.TrimSpace("API error: " + reply.Error.Description)
}
