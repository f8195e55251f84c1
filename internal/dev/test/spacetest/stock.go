package spacetest

import (
	"maps"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// NewStock is [New] on three stock servers, which can be frozen and killed. config is added to the configuration of each.
// Connect with [Space.URL] and [Space.Options].
func NewStock(t testing.TB, c *contract.Contract, topology, config string) *Space {
	t.Helper()
	s := &Space{Contract: c, Name: "main", replicas: 3, settings: map[string]string{}}
	var ok bool
	if s.Topology, ok = c.Topology(topology); !ok {
		t.Fatalf("contract %s has no topology %q", c.Name, topology)
	}
	s.Fleet = natstest.StartFleet(t, natstest.Layout{Clusters: []natstest.Cluster{{Name: "test", Size: s.replicas}},
		Accounts: s.Topology.Accounts, Edit: func(_, text string) string { return text + config }})
	s.accounts = map[string]*natstest.Account{contract.SystemAccount: s.Fleet.System}
	for _, name := range s.Topology.Accounts {
		s.accounts[name] = s.Fleet.AccountNamed(t, name)
	}
	for _, setting := range sorted.Values(c.Settings) {
		maps.Copy(s.settings, setting.Values[setting.Default])
	}
	if err := s.Plan(t).Apply(t.Context(), nil); err != nil {
		t.Fatal(err)
	}
	return s
}

// URL is the address of the i-th server.
func (s *Space) URL(i int) string {
	if s.Fleet != nil {
		return s.Fleet.All()[i].URL()
	}
	return s.Servers[i].URL()
}

// Options returns connection options with a new credential of the profile and its inbox prefix.
func (s *Space) Options(t testing.TB, account, profile string, values map[string]any) []nats.Option {
	t.Helper()
	creds, inbox := s.credential(t, account, profile, values)
	return []nats.Option{creds.Option(), nats.CustomInboxPrefix(inbox), nats.Timeout(Patience)}
}
