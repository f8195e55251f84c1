package spacetest

import (
	"testing"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// NewResolved returns a provisioned space in which each server has its own resolver that accepts pushes, as in production.
func NewResolved(t testing.TB, c *contract.Contract, topology string, n int) *Space {
	t.Helper()
	s := signed(t, c, topology, n, true)
	for _, name := range s.Topology.Accounts {
		for _, server := range s.Servers {
			if err := server.AccountResolver().Store(s.accounts[name].PublicKey(), s.accounts[name].JWT(t)); err != nil {
				t.Fatal(err)
			}
		}
	}
	s.awaitServers(t)
	if err := s.Plan(t).Apply(bounded(t), nil); err != nil {
		t.Fatal(err)
	}
	return s
}

// awaitServers waits until the servers are ready for the space's accounts.
func (s *Space) awaitServers(t testing.TB) {
	t.Helper()
	var users []natstest.Creds
	for _, name := range s.Topology.Accounts {
		users = append(users, s.accounts[name].User(t, jwt.Permissions{}))
	}
	natstest.AwaitReady(t, s.Servers, users...)
}
