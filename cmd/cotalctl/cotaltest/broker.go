package cotaltest

import (
	"fmt"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/testspace"
	"github.com/cotalctl/cotalctl/wire"
)

// Broker is a set of stock servers, each in its own process, that host many spaces of one directory. It runs no plane and no service.
type Broker struct {
	URL       string // lists all servers; a restart does not change it
	Dir       string
	Processes []*natstest.Process
	Spaces    []*servicehandle.Resident // named s0, s1 and so on

	t      testing.TB
	first  *testspace.Space
	agents map[int]int // the number of agents in each space
}

// NewBroker starts the given number of servers with one space, s0. Every stream has a replica on each server.
func NewBroker(t testing.TB, servers int) *Broker {
	t.Helper()
	s := testspace.New(t, testspace.Options{Name: "s0", Contract: "cotal-v0.5", Servers: servers, Processes: true})
	for _, p := range s.Processes {
		p.Patience = 10 * time.Minute
	}
	return &Broker{URL: s.URL, Dir: s.Dir, Processes: s.Processes, Spaces: []*servicehandle.Resident{s.Resident}, t: t, first: s, agents: map[int]int{}}
}

// Grow provisions spaces and agents until the given numbers exist. An agent gets its durables and its record, as with provision principal,
// but no ledger entry.
func (b *Broker) Grow(spaces, agents int) {
	b.t.Helper()
	for len(b.Spaces) < spaces {
		b.Spaces = append(b.Spaces, b.first.Another(fmt.Sprint("s", len(b.Spaces))))
	}
	var group errgroup.Group
	group.SetLimit(8)
	for i, s := range b.Spaces[:spaces] {
		holders := s.Holders(record.Principal)
		for ; b.agents[i] < agents; b.agents[i]++ {
			params := AgentParams(b.agents[i])
			group.Go(func() error { return holders.Provision(b.first.Context, params) })
		}
	}
	OK(b.t, group.Wait())
}

// Agents is how many agents the space with that number has.
func (b *Broker) Agents(n int) int { return b.agents[n] }

// AgentParams returns the parameters that identify agent n, counted from 0, in any space of a [Broker].
func AgentParams(n int) map[string]any {
	name := fmt.Sprint("a", n)
	return map[string]any{"owner": wire.DeriveOwner("", name), "actor": name, "uid": fmt.Sprintf("u%025d", n)}
}
