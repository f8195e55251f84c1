//go:build integration

package root

import (
	"crypto/rand"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/core/space/backup"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/testspace"
)

// transferSite is a space of a directory, with its servers.
type transferSite struct {
	t              *testing.T
	dir, url, name string
}

// newTransferSite starts servers with the space of a policy that declares no stream.
func newTransferSite(t *testing.T, name string, servers int) (transferSite, *testspace.Space) {
	policy := filepath.Join(t.TempDir(), "policy.yaml")
	cotaltest.OK(t, os.WriteFile(policy, []byte("policy: "+name+"\nprofiles:\n  web: {publish: hello}\n"), 0o600))
	s := testspace.New(t, testspace.Options{Name: name, Contract: policy, Servers: servers})
	return transferSite{t, s.Dir, s.URL, name}, s
}

func (s transferSite) of(t *testing.T, name string) transferSite {
	return transferSite{t, s.dir, s.url, name}
}

func (s transferSite) env() *space.Env {
	return &space.Env{Context: s.t.Context(), Now: time.Now, Rand: rand.Reader, Notes: io.Discard}
}

func (s transferSite) request() space.Request {
	return space.Request{Dir: s.dir, Name: s.name, Server: s.url, Timeout: natstest.Patience}
}

func (s transferSite) with(do func(*space.Space)) {
	s.t.Helper()
	opened := cotaltest.Must(space.Open(s.env(), s.request(), space.ToEdit))(s.t)
	defer opened.Close()
	do(opened)
}

func (s transferSite) export() (r *backup.Reader) {
	s.t.Helper()
	ctx, store := s.t.Context(), cotaltest.Must(backup.Open(s.t.TempDir()))(s.t)
	identity := cotaltest.Must(age.GenerateX25519Identity())(s.t)
	w := cotaltest.Must(backup.Create(ctx, store, s.name, time.Now(), []age.Recipient{identity.Recipient()}))(s.t)
	s.with(func(opened *space.Space) { cotaltest.Must(opened.Export(w))(s.t) })
	r = cotaltest.Must(backup.Find(ctx, store, s.name, ""))(s.t)
	cotaltest.OK(s.t, r.Unlock(ctx, []age.Identity{identity}))
	return r
}

func (s transferSite) restore(env *space.Env, r *backup.Reader, replicas int) error {
	req := space.ImportRequest{Request: s.request()}
	req.Replicas = replicas
	change, done, err := space.Import(env, req, r)
	if err != nil {
		return err
	}
	defer done()
	return change.Apply()
}

var errTransferKilled = errors.New("killed")

// killedAt returns an environment that aborts a run after its nth file write.
func (s transferSite) killedAt(n int) *space.Env {
	env := s.env()
	env.Wrote = func(string) error {
		if n--; n <= 0 {
			return errTransferKilled
		}
		return nil
	}
	return env
}

// settled fails unless provisioning finds nothing to change.
func (s transferSite) settled() {
	s.t.Helper()
	req := s.request()
	req.PlanOnly = true
	prepared := cotaltest.Must(space.Open(s.env(), req, space.ToProvision))(s.t)
	defer prepared.Close()
	for _, a := range cotaltest.Must(prepared.Provision())(s.t).Plan.Actions {
		if a.Action != "none" {
			s.t.Errorf("provisioning would %s %s %s: %q", a.Action, a.Kind, a.Name, a.Diff)
		}
	}
}

// user signs a user with all permissions in the space's own account.
func (s transferSite) user() (public string, login nats.Option) {
	key, account, err := cotaltest.Must(keydir.Open(s.dir))(s.t).SigningKey(s.name, "")
	cotaltest.OK(s.t, err)
	user := cotaltest.Must(nkeys.CreateUser())(s.t)
	c := jwt.NewUserClaims(cotaltest.Must(user.PublicKey())(s.t))
	c.IssuerAccount, c.Pub.Allow, c.Sub.Allow = account.Public, []string{">"}, []string{">"}
	token := cotaltest.Must(keydir.SignUser(c, key, time.Now()))(s.t)
	return c.Subject, nats.UserJWT(func() (string, error) { return token, nil }, user.Sign)
}

func (s transferSite) admits(login nats.Option) error {
	nc, err := natstest.Dial(s.url, login)
	if err == nil {
		nc.Close()
	}
	return err
}

func (s transferSite) streams(login nats.Option) jetstream.JetStream {
	s.t.Helper()
	nc := cotaltest.Must(natstest.Dial(s.url, login, nats.NoReconnect()))(s.t)
	s.t.Cleanup(nc.Close)
	return cotaltest.Must(natstest.JetStream(nc))(s.t)
}
