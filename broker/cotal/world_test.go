package cotal_test

import (
	"context"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/cotal"
	pt "github.com/cotalctl/cotalctl/broker/cotal/internal/planetest"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire"
)

var (
	ada       = wire.Principal{Owner: "local", Actor: "Ada"}
	adaGrants = cotal.Params{"allowSubscribe": []any{"team.>"}, "allowPublish": []any{"team.news"}}
	billing   = cotal.Instance{Endpoint: "com.acme.billing", ID: pt.SomeID}
	biller    = wire.Principal{Owner: "local", Actor: "biller"}
)

func opID(id string) cotal.Op { return cotal.Op{ID: id, By: "local.manager"} }

// world is a rig with Ada's lifecycle, and the clients that an operation must evict.
type world struct {
	*pt.Rig
	ada    wire.Holder
	root   cotal.Credential
	static *mint.Credential
	doomed []*nats.Conn
}

// newWorld activates Ada and mints her root.
func newWorld(t *testing.T) (*world, *pt.Process) {
	t.Parallel()
	w := &world{Rig: pt.New(t, "split")}
	p := w.Start(t)
	w.withRoot(t, p)
	return w, p
}

func (w *world) inAnHour() time.Time { return w.Now().Add(time.Hour) }

func (w *world) activate(t testing.TB, p *pt.Process) {
	w.ada, w.doomed = natstest.Must(p.Activate(p.Ctx, opID("birth"), ada, adaGrants))(t), nil
}

// withRoot mints a root, and connects a client with its tags that stays until it is evicted.
func (w *world) withRoot(t testing.TB, p *pt.Process) {
	w.activate(t, p)
	w.root = natstest.Must(p.MintRoot(p.Ctx, w.ada, 1, w.inAnHour()))(t)
	w.doomed = append(w.doomed, natstest.Must(w.Connect(w.agent(t, "login", w.root.ID)))(t))
}

func (w *world) addStatic(t testing.TB, p *pt.Process) {
	w.static = w.agent(t, "static", pt.UserKey("static"))
	natstest.Must(p.MintStatic(p.Ctx, w.ada, 1, w.static.JWT))(t)
	w.doomed = append(w.doomed, natstest.Must(w.Connect(w.static))(t))
}

func (w *world) agent(t testing.TB, label, credential string) *mint.Credential {
	return w.Sign(t, label, "agent", cotal.Params{"owner": ada.Owner, "actor": ada.Actor, "uid": w.ada.LifecycleUID, "credential": credential})
}

func (w *world) server(t testing.TB, label string, epoch int) *mint.Credential {
	return w.Sign(t, label, "endpoint-serve", cotal.Params{"actor": biller.Actor, "endpoint": billing.Endpoint, "instance": billing.ID,
		"epoch": strconv.Itoa(epoch), "commands": []any{cotal.Params{"name": "charge", "class": "ephemeral"}}})
}

func (w *world) register(t testing.TB, p *pt.Process) { natstest.OK(t, registerBilling(p, "first", 1)) }

func registerBilling(p *pt.Process, id string, revision uint64) error {
	if err := p.BeginRegistration(p.Ctx, opID(id), billing, biller); err != nil && cotal.CodeOf(err) != cotal.AlreadyExists {
		return err
	}
	return p.FinishRegistration(p.Ctx, opID(id), cotal.Revisions{Registration: revision, NameAuthority: 1})
}

func (w *world) withInstance(t testing.TB, p *pt.Process) {
	w.register(t, p)
	w.static = w.server(t, "server", 1)
	natstest.Must(p.MintInstance(p.Ctx, billing, 1, 1, w.static.JWT))(t)
	w.doomed = []*nats.Conn{natstest.Must(w.Connect(w.static))(t), natstest.Must(w.Connect(w.server(t, "unledgered", 1)))(t)}
}

func stillConnected(nc *nats.Conn) bool { return nc.FlushTimeout(time.Minute) == nil }

func (w *world) wantDropped(t testing.TB, _ *pt.Process) {
	t.Helper()
	for i, nc := range w.doomed {
		if stillConnected(nc) {
			t.Errorf("client %d is still connected", i)
		}
	}
	if w.static == nil {
		return
	}
	if _, err := w.Connect(w.static); err == nil || !strings.Contains(err.Error(), "Authorization Violation") {
		t.Errorf("login with the revoked static credential: got %v, want a refusal", err)
	}
}

func errOf[T any](_ T, err error) error { return err }

func wantRefusal(t testing.TB, err error, code cotal.Code, text string) {
	t.Helper()
	if err == nil || cotal.CodeOf(err) != code || !strings.Contains(err.Error(), text) {
		t.Errorf("got %q: %v; want %q with %q", cotal.CodeOf(err), err, code, text)
	}
}

func wantSame[T any](t testing.TB, want, got T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func activateAda(p *pt.Process) error { return errOf(p.Activate(p.Ctx, opID("op"), ada, adaGrants)) }

func (w *world) takeover(p *pt.Process) error { return errOf(p.Takeover(p.Ctx, opID("op"), w.ada)) }

func (w *world) retire(p *pt.Process) error { return p.Retire(p.Ctx, opID("op"), w.ada) }

// withDeadRegistration leaves the gate frozen, and the instance connected.
func (w *world) withDeadRegistration(t testing.TB, p *pt.Process) {
	w.withInstance(t, p)
	w.Twin(t, p).KillAfter(t, 2, func(p *pt.Process) error { return p.BeginRegistration(p.Ctx, opID("op"), billing, biller) })
}

var (
	writeDetails = regexp.MustCompile(`stage\.\w+\.|revoke |\.\S+`)
	aclKey       = regexp.MustCompile(`local-\S+`)
)

func familiesOf(writes ...string) string {
	return aclKey.ReplaceAllString(writeDetails.ReplaceAllString(strings.Join(writes, " "), ""), "acl")
}

// hookedEvictor calls its hook before each eviction, and fails if the hook does.
type hookedEvictor struct {
	cotal.Evictor
	before func() error
}

func (e hookedEvictor) Evict(ctx context.Context, principal string, only ...string) (int, error) {
	if err := e.before(); err != nil {
		return 0, err
	}
	return e.Evictor.Evict(ctx, principal, only...)
}

func beforeEviction(f func() error) func(*cotal.Config) {
	return func(c *cotal.Config) { c.Evictor = hookedEvictor{c.Evictor, f} }
}
