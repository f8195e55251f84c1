//go:build integration

package doctor_test

import (
	"context"
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spacetest"
	"github.com/cotalctl/cotalctl/matrix"
)

// site is a provisioned space with what the doctor expects of it.
type site struct {
	*spacetest.Space
	t      *testing.T
	expect doctor.Expect
	opts   doctor.Options
	doctor *nats.Conn
}

func newSite(t *testing.T, topology string, servers int) *site {
	t.Helper()
	c, err := matrix.Embedded("cotal-v0.5")
	if err != nil {
		t.Fatal(err)
	}
	return siteOf(t, spacetest.New(t, c, topology, servers))
}

func siteOf(t *testing.T, space *spacetest.Space) *site {
	t.Helper()
	s, c, servers := &site{Space: space, t: t}, space.Contract, len(space.Servers)
	var err error
	s.expect = doctor.Expect{Servers: servers, Keys: map[string]string{}}
	if s.expect.Shape, err = resources.Declare(c, s.Topology, s.Name, servers); err != nil {
		t.Fatal(err)
	}
	s.opts = doctor.Options{Timeout: natstest.Patience, Servers: servers, Streams: map[string][]string{}}
	for _, name := range s.Topology.Accounts {
		key := s.Account(t, name).PublicKey()
		s.expect.Keys[name] = key
		s.opts.Accounts = append(s.opts.Accounts, doctor.Account{Name: name, Key: key})
		for _, st := range s.expect.Shape.Streams {
			if st.Account == name {
				s.opts.Streams[key] = append(s.opts.Streams[key], st.Name)
			}
		}
	}
	s.doctor = s.connect()
	return s
}

// connect connects as the doctor.
func (s *site) connect() *nats.Conn {
	s.t.Helper()
	return accountDoctor(s.t, s.Servers[0])
}

// inspectors returns options that use the contract's inspector in each account. It connects up front, because background goroutines must
// not fail a test.
func (s *site) inspectors() doctor.Options {
	s.t.Helper()
	conns := map[string]*nats.Conn{}
	for _, a := range s.opts.Accounts {
		if len(s.opts.Streams[a.Key]) > 0 {
			conns[a.Key] = s.OpenIn(s.t, a.Name, "inspector", nil).Conn
		}
	}
	o := s.opts
	o.Inspect = func(_ context.Context, a doctor.Account) (*nats.Conn, error) {
		if conns[a.Key] == nil {
			return nil, errors.New("no inspector")
		}
		return conns[a.Key], nil
	}
	return o
}

func (s *site) judge(o doctor.Options) *doctor.Report {
	s.t.Helper()
	return doctor.Judge(gather(s.t, s.doctor, o), floors, s.expect)
}

// TestHealthySpace: a space that was just provisioned passes in each topology; TestLiveClusterFaults has it on three servers.
func TestHealthySpace(t *testing.T) {
	t.Parallel()
	for _, topology := range []string{"single", "split"} {
		s := newSite(t, topology, 1)
		for name, o := range map[string]doctor.Options{"servers": s.opts, "inspectors": s.inspectors()} {
			r := s.judge(o)
			if d := cmp.Diff([]string{}, spaceRows(r)); d != "" {
				t.Errorf("%s (%s): %s", topology, name, d)
			}
			listed := map[string]bool{}
			for _, c := range r.Checks {
				listed[c.ID] = true
			}
			for id := range spaceChecks {
				if id != "D040" && !listed[id] {
					t.Errorf("%s (%s): %s is not listed", topology, name, id)
				}
			}
		}
	}
}
