//go:build integration

package rig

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
	"github.com/cotalctl/cotalctl/internal/core/transfer"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/testspace"
)

// TransferSite is a space of a directory, with its servers.
type TransferSite struct {
	T              *testing.T
	Dir, URL, Name string
}

// NewTransferSite starts servers with the space of a policy that declares no stream.
func NewTransferSite(t *testing.T, name string, servers int) (TransferSite, *testspace.Space) {
	policy := filepath.Join(t.TempDir(), "policy.yaml")
	cotaltest.OK(t, os.WriteFile(policy, []byte("policy: "+name+"\nprofiles:\n  web: {publish: hello}\n"), 0o600))
	s := testspace.New(t, testspace.Options{Name: name, Contract: policy, Servers: servers})
	return TransferSite{t, s.Dir, s.URL, name}, s
}

func (s TransferSite) Of(t *testing.T, name string) TransferSite {
	return TransferSite{t, s.Dir, s.URL, name}
}

func (s TransferSite) Env() *space.Env {
	return &space.Env{Context: s.T.Context(), Now: time.Now, Rand: rand.Reader, Notes: io.Discard}
}

func (s TransferSite) Request() space.Request {
	return space.Request{Dir: s.Dir, Name: s.Name, Server: s.URL, Timeout: natstest.Patience}
}

func (s TransferSite) With(do func(*space.Space)) {
	s.T.Helper()
	opened := cotaltest.Must(space.Open(s.Env(), s.Request(), space.ToEdit))(s.T)
	defer opened.Close()
	do(opened)
}

func (s TransferSite) Export() (r *backup.Reader) {
	s.T.Helper()
	ctx := s.T.Context()
	store := cotaltest.Must(backup.Open(s.T.TempDir()))(s.T)
	//lint:ignore SA1019 users have such keys
	identity := cotaltest.Must(age.GenerateX25519Identity())(s.T)
	w := cotaltest.Must(backup.Create(ctx, store, s.Name, time.Now(), []age.Recipient{identity.Recipient()}))(s.T)
	s.With(func(opened *space.Space) { cotaltest.Must(transfer.Export(opened, w))(s.T) })
	r = cotaltest.Must(backup.Find(ctx, store, s.Name, ""))(s.T)
	cotaltest.OK(s.T, r.Unlock(ctx, []age.Identity{identity}))
	return r
}

func (s TransferSite) Restore(env *space.Env, r *backup.Reader, replicas int) error {
	req := transfer.ImportRequest{Request: s.Request()}
	req.Replicas = replicas
	change, done, err := transfer.Import(env, req, r)
	if err != nil {
		return err
	}
	defer done()
	return change.Apply()
}

var errTransferKilled = errors.New("killed")

// KilledAt returns an environment that aborts a run after its nth file write.
func (s TransferSite) KilledAt(n int) *space.Env {
	env := s.Env()
	env.Wrote = func(string) error {
		if n--; n <= 0 {
			return errTransferKilled
		}
		return nil
	}
	return env
}

// Settled fails unless provisioning finds nothing to change.
func (s TransferSite) Settled() {
	s.T.Helper()
	req := s.Request()
	req.PlanOnly = true
	prepared := cotaltest.Must(space.Open(s.Env(), req, space.ToProvision))(s.T)
	defer prepared.Close()
	for _, a := range cotaltest.Must(space.Provision(prepared))(s.T).Plan.Actions {
		if a.Action != "none" {
			s.T.Errorf("provisioning would %s %s %s: %q", a.Action, a.Kind, a.Name, a.Diff)
		}
	}
}

// User signs a user with all permissions in the space's own account.
func (s TransferSite) User() (public string, login nats.Option) {
	key, account, err := cotaltest.Must(keydir.Open(s.Dir))(s.T).SigningKey(s.Name, "")
	cotaltest.OK(s.T, err)
	user := cotaltest.Must(nkeys.CreateUser())(s.T)
	c := jwt.NewUserClaims(cotaltest.Must(user.PublicKey())(s.T))
	c.IssuerAccount, c.Pub.Allow, c.Sub.Allow = account.Public, []string{">"}, []string{">"}
	token := cotaltest.Must(keydir.SignUser(c, key, time.Now()))(s.T)
	return c.Subject, nats.UserJWT(func() (string, error) { return token, nil }, user.Sign)
}

func (s TransferSite) Admits(login nats.Option) error {
	nc, err := natstest.Dial(s.URL, login)
	if err == nil {
		nc.Close()
	}
	return err
}

func (s TransferSite) Streams(login nats.Option) jetstream.JetStream {
	s.T.Helper()
	nc := cotaltest.Must(natstest.Dial(s.URL, login, nats.NoReconnect()))(s.T)
	s.T.Cleanup(nc.Close)
	return cotaltest.Must(natstest.JetStream(nc))(s.T)
}
