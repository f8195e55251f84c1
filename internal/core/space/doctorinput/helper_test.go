package doctorinput

import (
	"crypto/rand"
	"path/filepath"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/core/space/embedded"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const patience = natstest.Patience

// provisioned is a space "main" with a scoped key, whose broker runs until the test ends.
type provisioned struct {
	env      *space.Env
	dir      *keydir.Dir
	contract *contract.Contract
	topology *contract.Topology
	url      string
}

func provision(t *testing.T, topology string) *provisioned {
	t.Helper()
	p := &provisioned{env: &space.Env{Context: t.Context(), Now: time.Now, Rand: rand.Reader, Notes: t.Output()}}
	req := space.Request{Dir: filepath.Join(t.TempDir(), "D"), Name: "main", Choice: record.Choice{Topology: topology, Default: "cotal-v0.5"}, Timeout: patience}
	s, err := space.Open(p.env, req, space.ToProvision)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	applyPlan(t)(space.Provision(s))
	applyPlan(t)(space.ProvisionScoped(s, space.ScopedRequest{Name: "agent", Params: record.Params{Set: []string{"reads=mediated"}}}))
	s.Close()
	if p.contract, p.topology, err = (record.Choice{Topology: topology, Default: "cotal-v0.5"}).Load(record.Record{}); err != nil {
		t.Fatal(err)
	}
	if p.dir, err = keydir.Open(req.Dir); err != nil {
		t.Fatal(err)
	}
	broker, err := embedded.Start(t.Context(), embedded.Options{Dir: p.dir, Config: keydir.ServerOptions{Port: -1}, Announce: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := broker.Shutdown(); err != nil {
			t.Error(err)
		}
	})
	p.url = broker.ClientURL()
	return p
}

func applyPlan(t *testing.T) func(*space.Change, error) {
	return func(change *space.Change, err error) {
		t.Helper()
		if err == nil {
			err = change.Apply()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// doctor connects with the credential that the directory holds for the doctor.
func (p *provisioned) doctor(t *testing.T) *nats.Conn {
	t.Helper()
	path, err := p.dir.Creds("", p.contract.Roles[contract.RoleDoctor])
	if err != nil {
		t.Fatal(err)
	}
	opts, _, err := connect.File(path)
	if err != nil {
		t.Fatal(err)
	}
	nc, err := natstest.Dial(p.url, opts...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(nc.Close)
	return nc
}
