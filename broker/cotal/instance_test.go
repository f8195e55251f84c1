package cotal_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/broker/cotal/evictor"
	pt "github.com/cotalctl/cotalctl/broker/cotal/internal/planetest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestLifeOfAnInstance(t *testing.T) {
	w, p := newWorld(t)
	mint := func(epoch, generation uint64) error {
		return errOf(p.MintInstance(p.Ctx, billing, epoch, generation, w.server(t, "next", 2).JWT))
	}
	wantRefusal(t, mint(1, 1), cotal.NotFound, "not registered")
	w.withInstance(t, p)
	wantSame(t, []cotal.Credential{{ID: w.static.PublicKey, Principal: "local.biller", LifecycleUID: billing.ID, Endpoint: "com.acme.billing",
		Sources: []string{"root"}, State: "active", Expires: w.Now().UTC().AddDate(0, 0, 1), Static: true}},
		natstest.Must(p.ShowInstance(p.Ctx, billing))(t).Credentials)
	wantRefusal(t, p.BeginRegistration(p.Ctx, opID("foreign"), billing, ada), cotal.PermissionDenied, "belongs to local.biller")
	wantRefusal(t, errOf(p.MintInstance(p.Ctx, billing, 1, 1, w.agent(t, "a", "a").JWT)), cotal.BadRequest, "principal:local.biller")

	agent := natstest.Must(w.Connect(w.Sign(t, "agent", "agent", cotal.Params{"owner": "local", "actor": "biller", "uid": pt.SomeID})))(t)
	loser := func(p *pt.Process) error { return errOf(p.TakeoverInstance(p.Ctx, opID("loser"), billing)) }
	w.Twin(t, p).KillAfter(t, 1, loser)
	wantSame(t, 2, natstest.Must(p.TakeoverInstance(p.Ctx, opID("op"), billing))(t))
	wantRefusal(t, loser(p), cotal.Conflict, "another operation")
	w.wantDropped(t, p)
	wantSame(t, true, stillConnected(agent))
	wantRefusal(t, mint(1, 2), cotal.Expired, "epoch 2, not 1")
	wantRefusal(t, mint(2, 1), cotal.Conflict, "generation 2, not 1")
	natstest.OK(t, mint(2, 2))

	natstest.OK(t, p.RetireInstance(p.Ctx, opID("end"), billing))
	wantSame(t, true, errors.Is(p.RetireInstance(p.Ctx, opID("other"), billing), cotal.ErrRetired))
	wantRefusal(t, mint(2, 2), cotal.Expired, "retired")
	wantRefusal(t, registerBilling(p, "again", 2), cotal.Expired, "retired")

	other := cotal.Instance{Endpoint: "shop", ID: billing.ID}
	natstest.OK(t, p.BeginRegistration(p.Ctx, opID("shop"), other, biller))
	natstest.OK(t, p.AbortRegistration(p.Ctx, opID("shop")))
	wantRefusal(t, errOf(p.MintInstance(p.Ctx, other, 1, 1, w.static.JWT)), cotal.FailedPrecondition, "aborted")
}

type silentEvictor struct{ cotal.Evictor }

func (silentEvictor) PrincipalLiveness(context.Context, string, ...string) (evictor.Verdict, error) {
	return evictor.Unknown, context.DeadlineExceeded
}

func TestReconcilerNeedsProofOfDeath(t *testing.T) {
	w, p := newWorld(t)
	w.withDeadRegistration(t, p)
	key := "epgate.com_acme_billing." + billing.ID
	w.Put(t, "auth", key, strings.Replace(w.State(t)[key], `"registration"}`, `"registration","successor":"99"}`, 1)) // forge a revision that no staged outcome has
	before := w.State(t)
	silent := w.Twin(t, p, func(c *cotal.Config) { c.Evictor = silentEvictor{c.Evictor} })
	wantRefusal(t, silent.Reconcile(p.Ctx, billing), cotal.Unavailable, "cannot tell whether local.manager is gone")
	natstest.Must(w.Connect(w.Sign(t, "manager", "operator", cotal.Params{"owner": "local", "actor": "manager"})))(t)
	wantRefusal(t, p.Reconcile(p.Ctx, billing), cotal.FailedPrecondition, "is live")
	wantRefusal(t, p.AbortRegistration(p.Ctx, cotal.Op{ID: "op", By: "local.other"}), cotal.PermissionDenied, "belongs to local.manager")
	wantRefusal(t, p.FinishRegistration(p.Ctx, opID("op"), cotal.Revisions{Registration: 1, NameAuthority: 1}), cotal.BadRequest, "above 1")
	natstest.OK(t, p.Resume(p.Ctx))
	wantSame(t, before, w.State(t))

	natstest.Must(p.Config.Evictor.Evict(p.Ctx, "local.manager"))(t)
	failing := w.Twin(t, p, beforeEviction(func() error { return errors.New("n2 is silent") }))
	wantRefusal(t, failing.Reconcile(p.Ctx, billing), cotal.Unavailable, "n2 is silent")
	wantSame(t, before[key], w.State(t)[key])

	natstest.OK(t, p.Reconcile(p.Ctx, billing))
	w.wantDropped(t, p)
	wantSame(t,
		`{"state":"open","generation":2,"processEpoch":1,"registrationRevision":1,"nameAuthorityRevision":1,"principal":"local.biller"}`,
		w.State(t)[key])
	wantRefusal(t, registerBilling(p, "op", 2), cotal.Conflict, "already ended")
}
