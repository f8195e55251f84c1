//go:build integration

package plane

import (
	"crypto/rand"
	"errors"
	"io"
	"log/slog"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/core/space/embedded"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/login/identity/local"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/evictord"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
)

// rig is a space with its broker, an evictor, an OIDC issuer and a plane.
type rig struct {
	*Server
	t      *testing.T
	broker broker
	sso    *local.Issuer
	admin  *api.Client
	stop   func() error
}

type broker interface {
	ClientURL() string
	Shutdown() error
}

func builtinBroker(t *testing.T, dir *keydir.Dir) broker {
	return natstest.Must(embedded.Start(t.Context(), embedded.Options{Dir: dir, Announce: true, Config: keydir.ServerOptions{Port: -1}}))(t)
}

func newRig(t *testing.T, topology string) *rig {
	return newRigOn(t, topology, keydir.Limits{}, builtinBroker)
}

func newRigOn(t *testing.T, topology string, limits keydir.Limits, startBroker func(*testing.T, *keydir.Dir) broker) *rig {
	t.Parallel()
	env := &space.Env{Context: t.Context(), Now: time.Now, Rand: rand.Reader, Notes: io.Discard}
	req := space.Request{Dir: filepath.Join(t.TempDir(), "D"), Name: "main", Timeout: time.Minute, Limits: limits,
		Choice: record.Choice{Contract: "cotal-v0.5", Topology: topology}}
	s := natstest.Must(space.Open(env, req, space.ToProvision))(t)
	natstest.OK(t, natstest.Must(space.Provision(s))(t).Apply())
	s.Close()
	r := &rig{t: t, sso: natstest.Must(local.Start())(t), admin: api.Operator(req.Dir, req.Name)}
	t.Cleanup(r.sso.Close)
	r.broker = startBroker(t, natstest.Must(keydir.Open(req.Dir))(t))
	t.Cleanup(func() { natstest.OK(t, r.broker.Shutdown()) })
	req.Server = r.broker.ClientURL()
	evictor := natstest.Must(evictord.New(evictord.Config{Dir: req.Dir, AuthTimeout: time.Millisecond, Timeout: time.Minute,
		Log: slog.New(slog.DiscardHandler)}))(t)
	var running sync.WaitGroup
	running.Go(func() { _ = evictor.Run(t.Context(), req.Server) }) // the tests that need the evictor fail if it does
	t.Cleanup(running.Wait)
	natstest.Until(t, "the evictor", evictor.Ready)
	r.start(Config{Env: env, Space: req, Web: Web{Address: "127.0.0.1:0"}, People: new(r.sso.Issuer("sso")), Log: slog.Default()})
	return r
}

func (r *rig) start(c Config) {
	r.Server = natstest.Must(Start(c))(r.t)
	r.stop = sync.OnceValue(r.Server.Close)
	r.t.Cleanup(func() { natstest.OK(r.t, r.stop()) })
}

func named(name string) api.Operation {
	return api.Operation{Who: api.Who{Name: name}, Creds: true, Secret: true}
}

// agent activates a principal that may post on the channel team.
func (r *rig) agent(name string) api.Outcome {
	r.t.Helper()
	grants := api.Grants{Params: map[string]any{"subscribe": []string{"team", "ops.>"}, "allowPublish": []string{"team"}}}
	return natstest.Must(api.Activate.Call(r.t.Context(), r.admin, api.Activation{Operation: named(name), Grants: grants}))(r.t)
}

func (r *rig) token(user string, lifetime time.Duration) string {
	return natstest.Must(r.sso.Sign(r.sso.Keycloak(user, nil, time.Now(), lifetime)))(r.t)
}

func (r *rig) exchanged(token string, in api.Login) (api.Bearer, error) {
	return api.Exchange.Call(r.t.Context(), natstest.Must(api.Holder(r.URL(), token, nil))(r.t), in)
}

func (r *rig) connect(options ...nats.Option) (*nats.Conn, error) {
	nc, err := nats.Connect(r.broker.ClientURL(), append(options, nats.NoReconnect(), nats.Timeout(time.Minute), connect.Quiet())...)
	r.t.Cleanup(nc.Close)
	return nc, err
}

func withBearer(b api.Bearer) []nats.Option {
	_, options := b.Login()
	return options
}

func withCreds(out api.Outcome) []nats.Option {
	return []nats.Option{nats.UserCredentialBytes([]byte(out.Creds)), nats.CustomInboxPrefix(out.Inbox)}
}

// admitted connects with retries, because on a busy machine the server's auth timeout can end a valid login.
func (r *rig) admitted(options []nats.Option) (nc *nats.Conn) {
	r.t.Helper()
	natstest.Until(r.t, "a login", func() bool { nc, _ = r.connect(options...); return nc != nil })
	return nc
}

func (r *rig) denied(options []nats.Option) {
	r.t.Helper()
	if _, err := r.connect(options...); !errors.Is(err, nats.ErrAuthorization) {
		r.t.Errorf("login: got %v, want an authorization violation", err)
	}
}

// code returns the error code from the results of a call.
func code[T any](_ T, err error) string {
	if err == nil {
		return "ok"
	}
	return failureOf(err).Code
}

func want[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}
