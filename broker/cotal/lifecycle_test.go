package cotal_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/cotal"
	pt "github.com/cotalctl/cotalctl/broker/cotal/internal/planetest"
	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire"
)

// meanwhile calls f once, before p's first write to a family.
func meanwhile(t *testing.T, p *pt.Process, family string, f func() error) {
	called := false
	p.Before(func(write string) {
		if !called && familiesOf(write) == family {
			called = true
			if err := f(); err != nil {
				t.Error(err)
			}
		}
	})
}

func TestRootLastsForAnIncarnation(t *testing.T) {
	w, p := newWorld(t)
	later := w.Now().Add(2 * time.Hour)
	want := cotal.Credential{ID: "root-1", Principal: "local.Ada", LifecycleUID: w.ada.LifecycleUID, Sources: []string{"root"},
		State: "active", Expires: later}
	wantSame(t, want, natstest.Must(p.MintRoot(p.Ctx, w.ada, 1, later))(t))
	wantSame(t, want, natstest.Must(p.MintRoot(p.Ctx, w.ada, 1, w.inAnHour()))(t))
	wantSame(t, adaGrants, natstest.Must(p.Grants(p.Ctx, w.ada))(t))

	other := natstest.Must(w.Connect(w.agent(t, "other", "other")))(t)
	natstest.OK(t, p.Revoke(p.Ctx, opID("revoke"), w.root))
	w.wantDropped(t, p)
	wantSame(t, true, stillConnected(other))
	wantRefusal(t, errOf(p.Verify(p.Ctx, w.root)), cotal.PermissionDenied, "revoked")
	wantRefusal(t, errOf(p.MintRoot(p.Ctx, w.ada, 1, later)), cotal.PermissionDenied, "revoked")

	wantSame(t, 2, natstest.Must(p.Takeover(p.Ctx, opID("op"), w.ada))(t))
	wantSame(t, false, stillConnected(other))
	next := natstest.Must(p.MintRoot(p.Ctx, w.ada, 2, later))(t)
	wantSame(t, next, natstest.Must(p.Verify(p.Ctx, next))(t))
	want.State = "revoked"
	wantSame(t, cotal.Status{Principal: "local.Ada", LifecycleUID: w.ada.LifecycleUID, State: "active", Epoch: 2, Root: "root-2",
		Revision: natstest.Must(p.Resolve(p.Ctx, ada))(t).Revision, Gate: cotal.GateStatus{State: "open", Generation: 2}, Grants: adaGrants,
		Credentials: []cotal.Credential{want, next}}, natstest.Must(p.Show(p.Ctx, ada))(t))
}

func TestMintThatLosesTheGate(t *testing.T) {
	w, p := newWorld(t)
	twin := w.Twin(t, p)
	meanwhile(t, p, "gate", func() error { return errOf(twin.MintRoot(twin.Ctx, w.ada, 1, w.inAnHour())) })
	w.addStatic(t, p) // a mint retries after losing to another mint

	// The mint has read the gate as open, and the barrier runs before the mint's row exists.
	meanwhile(t, p, "cred", func() error { return w.takeover(twin) })
	late := w.agent(t, "late", pt.UserKey("late"))
	wantRefusal(t, errOf(p.MintStatic(p.Ctx, w.ada, 1, late.JWT)), cotal.Conflict, "generation 2, not 1")
	wantSame(t, "revoked", pt.Row[rows.Cred](w.State(t), "cred."+w.ada.LifecycleUID+"."+late.PublicKey).State)

	meanwhile(t, p, "lifecycle", func() error { return errOf(twin.Takeover(twin.Ctx, opID("again"), w.ada)) })
	wantRefusal(t, errOf(p.MintRoot(p.Ctx, w.ada, 2, w.inAnHour())), cotal.Expired, "ended during the mint")
	wantSame(t, "", natstest.Must(p.Show(p.Ctx, ada))(t).Root)
}

// The mint has read the gate as open. Before its row exists, a barrier freezes the gate and stops, or retires it.
func TestMintAtAClosedGate(t *testing.T) {
	for state, barrier := range map[string]func(*testing.T, *world, *pt.Process) error{
		"frozen":  func(t *testing.T, w *world, twin *pt.Process) error { twin.KillAfter(t, 2, w.takeover); return nil },
		"retired": func(_ *testing.T, w *world, twin *pt.Process) error { return w.retire(twin) },
	} {
		t.Run(state, func(t *testing.T) {
			w, p := newWorld(t)
			twin, late := w.Twin(t, p), w.agent(t, "late", pt.UserKey("late"))
			w.addStatic(t, p)
			meanwhile(t, p, "cred", func() error { return barrier(t, w, twin) })
			wantSame(t, true, errors.Is(errOf(p.MintStatic(p.Ctx, w.ada, 1, late.JWT)), ledger.ErrClosed))
			s := w.State(t)
			wantSame(t, state, pt.Row[rows.Gate](s, "gate."+w.ada.LifecycleUID).State)
			wantSame(t, "revoked", pt.Row[rows.Cred](s, "cred."+w.ada.LifecycleUID+"."+late.PublicKey).State)
		})
	}
}

func TestLifecycleUIDs(t *testing.T) {
	w, p := newWorld(t)
	activate := func(p *pt.Process, actor string) (string, error) {
		h, err := p.Activate(p.Ctx, opID(actor), wire.Principal{Owner: "local", Actor: actor}, nil)
		return h.LifecycleUID, err
	}
	drawing := func(bits string) *pt.Process {
		return w.Twin(t, p, func(c *cotal.Config) { c.Rand = strings.NewReader(bits) })
	}
	zeros, ones := strings.Repeat("\x00", 16), strings.Repeat("\xff", 16)

	// A UID has all of 128 bits, and a reserved one is skipped.
	wantSame(t, strings.Repeat("a", 26), natstest.Must(activate(drawing(zeros), "first"))(t))
	wantSame(t, strings.Repeat("7", 25)+"4", natstest.Must(activate(drawing(zeros+ones), "second"))(t))

	// Another activation reserves the UID between the draw and the reservation.
	const rival = `{"owner":"local","actor":"rival","mintedBy":"local.manager/rival"}`
	late, key := drawing(zeros[1:]+"\x01"), "uid."+strings.Repeat("a", 25)+"e"
	meanwhile(t, late, "uid", func() error { w.Put(t, "records", key, rival); return nil })
	wantRefusal(t, errOf(activate(late, "third")), cotal.Conflict, "reserved by local.manager/rival")
	s := w.State(t)
	wantSame(t, []string{rival, ""}, []string{s[key], s["lifecycle.local.third"]})

	// Two planes without a configured source of randomness do not draw the same sequence. If they did, the second would skip a UID that
	// the first has reserved, so each has a space of its own.
	var drawn []string
	for range 2 {
		drawn = append(drawn, natstest.Must(activate(pt.New(t, "single").Start(t, func(c *cotal.Config) { c.Rand = nil }), "own"))(t))
	}
	if drawn[0] == drawn[1] {
		t.Errorf("two planes have drawn %s", drawn[0])
	}
}

// A successor's activation is pinned to the revision of the retired head.
func TestTwoSuccessorsOfOneAlias(t *testing.T) {
	w, p := newWorld(t)
	natstest.OK(t, p.Retire(p.Ctx, opID("end"), w.ada))
	twin := w.Twin(t, p)
	meanwhile(t, p, "lifecycle", func() (err error) { w.ada, err = twin.Activate(twin.Ctx, opID("winner"), ada, nil); return err })
	wantRefusal(t, activateAda(p), cotal.Conflict, "came first")
	wantSame(t, w.ada, natstest.Must(p.Resolve(p.Ctx, ada))(t).Holder)
}

func TestTwoActivationsOfOneAlias(t *testing.T) {
	t.Parallel()
	w := &world{Rig: pt.New(t, "single")}
	p := w.Start(t)
	twin := w.Twin(t, p)
	meanwhile(t, p, "lifecycle", func() (err error) { w.ada, err = twin.Activate(twin.Ctx, opID("winner"), ada, nil); return err })
	wantRefusal(t, activateAda(p), cotal.Conflict, "came first")
	wantRefusal(t, activateAda(p), cotal.Conflict, "came first")
	s := w.State(t)
	burnt := pt.Row[struct{ Basis rows.Grants }](s, "stage.op.intent").Basis.UID
	wantSame(t, `{"state":"retired","generation":0,"op":{"opId":"op","kind":"activation"}}`, s["gate."+burnt])
	wantSame(t, `{"owner":"local","actor":"Ada","mintedBy":"local.manager/op"}`, s["uid."+burnt])
	wantSame(t, "", s["durable dm_local-Ada-"+burnt])
	wantSame(t, w.ada, natstest.Must(p.Resolve(p.Ctx, ada))(t).Holder)
}

func TestLateAttemptsSpareTheSuccessor(t *testing.T) {
	w, p := newWorld(t)
	loser := func(p *pt.Process) error { return errOf(p.Takeover(p.Ctx, opID("loser"), w.ada)) }
	retirer := func(p *pt.Process) error { return p.Retire(p.Ctx, opID("retirer"), w.ada) }
	w.Twin(t, p).KillAfter(t, 1, loser)
	w.Twin(t, p).KillAfter(t, 1, retirer)
	w.Twin(t, p).KillAfter(t, 7, w.takeover) // every write except the one that ends the intent
	next := natstest.Must(p.MintRoot(p.Ctx, w.ada, 2, w.inAnHour()))(t)
	nc := natstest.Must(w.Connect(w.agent(t, "next", next.ID)))(t)

	wantRefusal(t, loser(p), cotal.Conflict, "another operation")
	wantRefusal(t, retirer(p), cotal.Conflict, "another operation")
	wantSame(t, 2, natstest.Must(p.Takeover(p.Ctx, opID("op"), w.ada))(t))
	wantSame(t, "op", pt.Row[rows.Head](w.State(t), "lifecycle.local.Ada").LastTakeover)
	natstest.Must(p.Verify(p.Ctx, next))(t)
	wantSame(t, true, stillConnected(nc))
}

func TestNoTakeoverWithoutRevocationAndEviction(t *testing.T) {
	w, p := newWorld(t)
	w.addStatic(t, p)
	keyless := w.Twin(t, p, func(c *cotal.Config) { c.RevokeKeys = nil })
	wantRefusal(t, errOf(keyless.MintStatic(p.Ctx, w.ada, 1, w.static.JWT)), cotal.FailedPrecondition, "cannot revoke")
	wantRefusal(t, w.takeover(keyless), cotal.FailedPrecondition, "cannot revoke")
	unconfirmed := w.Twin(t, p, func(c *cotal.Config) {
		c.RevokeKeys = func(context.Context, []cotal.UserKey) error { return errors.New("n3 has not confirmed") }
	})
	wantRefusal(t, w.takeover(unconfirmed), cotal.Unavailable, "n3 has not confirmed")
	err := w.takeover(w.Twin(t, p, beforeEviction(func() error { return errors.New("n2 is silent") })))
	wantRefusal(t, err, cotal.Unavailable, "n2 is silent")
	wantSame(t, true, errors.Is(err, cotal.ErrUnfinished))

	// Only the same operation, with the same executor, may move the gate.
	wantRefusal(t, errOf(p.MintRoot(p.Ctx, w.ada, 1, w.inAnHour())), cotal.Conflict, "frozen by takeover op")
	wantRefusal(t, errOf(p.Takeover(p.Ctx, opID("other"), w.ada)), cotal.Conflict, "frozen by takeover op")
	wantRefusal(t, p.Retire(p.Ctx, opID("other"), w.ada), cotal.Conflict, "frozen by takeover op")
	wantRefusal(t, errOf(p.Takeover(p.Ctx, cotal.Op{ID: "op", By: "local.other"}, w.ada)), cotal.Conflict, "another operation")
	wantSame(t, 1, natstest.Must(p.Resolve(p.Ctx, ada))(t).Epoch)

	natstest.OK(t, p.Resume(p.Ctx))
	wantSame(t, 2, natstest.Must(p.Resolve(p.Ctx, ada))(t).Epoch)
	w.wantDropped(t, p)
}

func TestRetirementWaitsForObligations(t *testing.T) {
	w, p := newWorld(t)
	oblig := func(uid string) string { return "oblig." + uid + ".billing.local.bob." + pt.SomeID + ".1" }
	w.Put(t, "records", oblig(pt.SomeID), `{"state":"provisional"}`) // another lifecycle's obligation must not matter
	for value, code := range map[string]cotal.Code{
		`{"state":"provisional"}`: cotal.FailedPrecondition, `{"state":"accepted"}`: cotal.FailedPrecondition,
		`{"stream":"DM","seq":1}`: cotal.Internal, "DEL": cotal.Internal,
	} {
		w.Put(t, "records", oblig(w.ada.LifecycleUID), value)
		wantRefusal(t, w.retire(p), code, oblig(w.ada.LifecycleUID))
	}
	w.wantDropped(t, p)
	wantSame(t, nil, natstest.Must(p.Show(p.Ctx, ada))(t).Frontier)
	wantRefusal(t, errOf(p.Resolve(p.Ctx, ada)), cotal.Expired, "retiring")
	wantRefusal(t, errOf(p.Activate(p.Ctx, opID("next"), ada, nil)), cotal.Conflict, "being retired by operation op")

	w.Put(t, "records", oblig(w.ada.LifecycleUID), `{"state":"terminal"}`)
	natstest.OK(t, p.Resume(p.Ctx))
	wantSame(t, cotal.GateStatus{State: "retired", Generation: 1, OpID: "op", OpKind: "retirement"}, natstest.Must(p.Show(p.Ctx, ada))(t).Gate)
	natstest.OK(t, w.retire(p))
	wantSame(t, true, errors.Is(p.Retire(p.Ctx, opID("other"), w.ada), cotal.ErrRetired))
	wantRefusal(t, errOf(p.MintRoot(p.Ctx, w.ada, 1, w.inAnHour())), cotal.Expired, "retired")
	unused := w.agent(t, "unused", pt.UserKey("unused")) // unlike the root, this key was never revoked
	wantRefusal(t, errOf(p.MintStatic(p.Ctx, w.ada, 1, unused.JWT)), cotal.Expired, "retired")
	wantRefusal(t, errOf(p.Takeover(p.Ctx, opID("other"), w.ada)), cotal.Expired, "retired")
}

func TestSuccessorInheritsNothing(t *testing.T) {
	w, p := newWorld(t)
	send := func() { natstest.Must(w.Admin("DM").Publish("cotal.main.inst.local.Ada.local.bob", nil))(t) }
	send()
	w.Twin(t, p).KillAfter(t, 11, w.retire) // every write except the one that ends the intent
	wantSame(t, map[string]uint64{"DM": 1, "DLV": 0}, natstest.Must(p.Show(p.Ctx, ada))(t).Frontier)
	send()
	next := natstest.Must(p.Activate(p.Ctx, opID("next"), ada, nil))(t)
	send()

	natstest.OK(t, w.retire(p))
	wantRefusal(t, p.Retire(p.Ctx, opID("stale"), w.ada), cotal.Expired, next.LifecycleUID)
	wantRefusal(t, errOf(p.Verify(p.Ctx, w.root)), cotal.Expired, next.LifecycleUID)
	wantSame(t, cotal.Params{}, natstest.Must(p.Grants(p.Ctx, next))(t))
	wantSame(t, 3, natstest.Must(w.Admin("DM").ConsumerInfo("DM_main", "dm_local-Ada-"+next.LifecycleUID))(t).Config.OptStartSeq)
	natstest.Must(p.MintRoot(p.Ctx, next, 1, w.inAnHour()))(t)
}

// countedClaim counts the scans of the ledger.
type countedClaim struct {
	cotal.Claim
	scans *atomic.Int32
}

func (c countedClaim) ScanLedger(ctx context.Context, pattern string) ([]ledger.Row, error) {
	c.scans.Add(1)
	return c.Claim.ScanLedger(ctx, pattern)
}

func TestIdleSweepsDoNotScan(t *testing.T) {
	w, p := newWorld(t)
	var scans atomic.Int32
	idle := w.Twin(t, p, func(c *cotal.Config) { c.Claim = countedClaim{p.Config.Claim, &scans} })
	sweep := func() int32 {
		scans.Store(0)
		natstest.OK(t, errors.Join(idle.Resume(p.Ctx), idle.SweepSessions(p.Ctx)))
		return scans.Load()
	}
	wantSame(t, []int32{2, 0, 0}, []int32{sweep(), sweep(), sweep()})

	// The very next sweep finishes an operation that was left.
	err := w.takeover(w.Twin(t, p, beforeEviction(func() error { return errors.New("n2 is silent") })))
	wantSame(t, true, errors.Is(err, cotal.ErrUnfinished))
	sweep()
	wantSame(t, 2, natstest.Must(p.Resolve(p.Ctx, ada))(t).Epoch)
	wantSame(t, []int32{1, 0}, []int32{sweep(), sweep()})
}
