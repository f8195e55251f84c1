package cotal_test

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/cotal"
	pt "github.com/cotalctl/cotalctl/broker/cotal/internal/planetest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestRedeemedHoldsExactlyTheGrants(t *testing.T) {
	w, p := newHandleWorld(t)
	a := natstest.Must(redeem(p, "r", w.ben, w.parent, w.child))(t)
	wantSame(t, []string{"handle.acme.parent", "handle.ann.child"}, natstest.Must(p.Verify(p.Ctx, a.Credential))(t).Sources)
	wantSame(t, a, natstest.Must(redeem(p, "r", w.ben, w.parent, w.child))(t))

	nc, call, events := w.use(t, a), "pub cotal.main.ep.one.com_acme_billing.", "sub cotal.main.epe.com_acme_billing.*.*.ev."
	ann, ben := ".local.ann."+w.ann.LifecycleUID, ".local.ben."+w.ben.LifecycleUID+".n"
	wantAdmitted(t, nc, true, call+"charge"+ben, call+"stop.handle"+ann+ben, events+"paid.>", "sub cotal.main.ep.reply.*.*.*"+ben)
	wantAdmitted(t, nc, false, call+"refund"+ben, call+"wipe"+ben, call+"charge"+ann+".n", call+"stop.owner.local"+ben,
		call+"stop.handle.local.ann."+pt.SomeID+ben, events+">", "sub cotal.main.chat.>", "pub $JS.API.INFO")
	wantAdmitted(t, w.use(t, natstest.Must(redeem(p, "r", w.ann, w.parent))(t)), true, call+"refund"+ann+".n")

	wantSame(t, 5*time.Minute, a.Credential.Expires.Sub(w.Now()))
	brief := w.live(t, "ann", w.millis(2*time.Hour), w.millis(time.Minute))
	wantSame(t, time.Minute, natstest.Must(redeem(p, "r", w.ben, w.parent, brief))(t).Credential.Expires.Sub(w.Now()))
	long := cotal.Redemption{ID: "long", Presenter: w.ann.root, Chain: [][]byte{w.parent}, Commands: billingCommands, TTL: time.Hour}
	wantSame(t, w.ann.root.Expires, natstest.Must(p.Redeem(p.Ctx, long))(t).Credential.Expires)
	long.TTL++
	wantRefusal(t, errOf(p.Redeem(p.Ctx, long)), cotal.BadRequest, "lifetime")
}

func TestRedemptionRefuses(t *testing.T) {
	w, p := newHandleWorld(t)
	control := natstest.Must(redeem(p, "r", w.ben, w.parent, w.live(t, "ann")))(t)
	natstest.Must(redeem(p, "r", w.ben, w.parent, w.live(t, "ann", "charge", "refund")))(t)
	before := w.State(t)
	for _, tt := range []struct {
		name  string
		who   member
		leaf  []byte
		code  cotal.Code
		words string
	}{
		{"wrong UID", w.ben, w.live(t, "ann", w.ben.LifecycleUID, pt.SomeID), cotal.Expired, "bound to lifecycle"},
		{"another holder", w.ann, w.child, cotal.PermissionDenied, "local.ann presents it"},
		{"foreign space", w.ben, w.live(t, "ann", `"main"`, `"other"`), cotal.PermissionDenied, "space other"},
		{"widened child", w.ben, w.live(t, "ann", "charge", "wipe"), cotal.PermissionDenied, "exceeds its parent"},
		{"forged signature", w.ben, w.live(t, "eve"), cotal.PermissionDenied, "signature"},
		{"forged anchor", w.ben, w.live(t, "eve", `"keyId":"ann"`, `"keyId":"eve"`), cotal.PermissionDenied, "not a trust anchor"},
		{"not the holder's key", w.ben, w.live(t, "acme", `"keyId":"ann"`, `"keyId":"acme"`), cotal.PermissionDenied, "does not belong"},
		{"unregistered", w.ben, w.childWith(t, "ann", "child", "other"), cotal.FailedPrecondition, "not registered"},
		{"reused id", w.ben, w.childWith(t, "ann", "charge", "refund"), cotal.PermissionDenied, "another handle"},
		{"malformed", w.ben, []byte("{}"), cotal.ContractInvalid, "missing key"},
		{"derived credential", member{root: control.Credential}, w.child, cotal.PermissionDenied, "derives from"},
		{"no credential", member{}, w.child, cotal.Unauthenticated, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			wantRefusal(t, errOf(redeem(p, "x", tt.who, w.parent, tt.leaf)), tt.code, tt.words)
		})
	}
	r := cotal.Redemption{ID: "x", Presenter: w.ann.root, Chain: [][]byte{w.parent}}
	wantRefusal(t, errOf(p.Redeem(p.Ctx, r)), cotal.ContractInvalid, "endpoint is not registered")
	r.Commands, r.Check = billingCommands, func(cotal.Access) error { return errors.New("too large") }
	wantRefusal(t, errOf(p.Redeem(p.Ctx, r)), cotal.ContractInvalid, "too large")
	wantSame(t, before, w.State(t))

	for _, key := range []string{"handle.acme.parent.status", "handle.acme.parent.spec", "signer.acme.status", "signer.ann.spec"} {
		for _, damage := range []string{"DEL", `{"state":"fine"}`} {
			w.Put(t, "records", key, damage)
			wantRefusal(t, errOf(redeem(p, "x", w.ben, w.parent, w.child)), cotal.Unavailable, "cannot be read")
		}
		w.Put(t, "records", key, before[key])
		natstest.Must(redeem(p, "x", w.ben, w.parent, w.child))(t)
	}
}

func TestHandlesAcrossTakeoverAndRetirement(t *testing.T) {
	w, p := newHandleWorld(t)
	live := w.live(t, "ann")
	w.doom(t, natstest.Must(redeem(p, "1", w.ben, w.parent, live))(t))
	natstest.Must(p.Takeover(p.Ctx, opID("restart"), w.ben.Holder))(t)
	w.wantRevoked(t, p)
	wantRefusal(t, errOf(redeem(p, "2", w.ben, w.parent, w.child)), cotal.Expired, "not the root")
	w.ben.root = natstest.Must(p.MintRoot(p.Ctx, w.ben.Holder, 2, w.inAnHour()))(t)
	wantRefusal(t, errOf(redeem(p, "2", w.ben, w.parent, live)), cotal.Expired, "bound to epoch 1")
	natstest.Must(redeem(p, "2", w.ben, w.parent, w.child))(t)

	aimed := signAs(t, "acme", w.draft("acme", "aimed", w.ben), `"sturdy":true`, `"sturdy":false,"epoch":2`)
	natstest.Must(redeem(p, "3", w.ben, aimed))(t)
	natstest.OK(t, p.CheckIssuer(p.Ctx, w.ann.root, "ann"))
	natstest.OK(t, p.Retire(p.Ctx, opID("end"), w.ann.Holder))
	heir := w.admit(t, p, "heir", "ann")
	wantRefusal(t, errOf(redeem(p, "4", heir, w.parent)), cotal.Expired, "bound to lifecycle")
	wantRefusal(t, errOf(redeem(p, "4", w.ben, w.parent, w.child)), cotal.Expired, "holder local.ann is not current")
	wantRefusal(t, errOf(redeem(p, "4", w.ben, aimed)), cotal.Expired, "target local.ann is not current")
	wantRefusal(t, p.CheckIssuer(p.Ctx, heir.root, "ann"), cotal.PermissionDenied, "does not belong")
	wantRefusal(t, errOf(p.AddSigner(p.Ctx, w.anchor("ann", "local.ann"))), cotal.AlreadyExists, "different fields")
	own := signAs(t, "acme", w.draft("acme", "own", heir), ","+w.stopAnn(), "")
	natstest.OK(t, p.RegisterHandle(p.Ctx, [][]byte{own}))
	natstest.Must(redeem(p, "4", heir, own))(t)
}

func TestRevokedHandleReachesDescendants(t *testing.T) {
	w, p := newHandleWorld(t)
	parent, child := natstest.Must(redeem(p, "r", w.ann, w.parent))(t), natstest.Must(redeem(p, "r", w.ben, w.parent, w.child))(t)
	sibling := w.use(t, child)
	w.doom(t, natstest.Must(redeem(p, "r", w.ben, w.parent, w.live(t, "ann")))(t))
	natstest.OK(t, p.RevokeHandle(p.Ctx, opID("live"), "ann", "live"))
	w.wantRevoked(t, p)
	wantSame(t, true, stillConnected(sibling))
	wantSame(t, "", w.State(t)["handle.ann.live.status"])
	wantRefusal(t, errOf(redeem(p, "x", w.ben, w.parent, w.live(t, "ann"))), cotal.PermissionDenied, "revoked")

	w.doom(t, parent, child)
	own := natstest.Must(w.Connect(w.Sign(t, "own", "agent", cotal.Params{"owner": "local", "actor": "ben", "uid": w.ben.LifecycleUID})))(t)
	failing := w.Twin(t, p, beforeEviction(func() error { return errors.New("n2 is silent") }))
	wantRefusal(t, revokeParent(failing), cotal.Unavailable, "n2 is silent")
	wantSame(t, "active", stateOf(w.State(t), "handle.acme.parent.status"))
	natstest.OK(t, revokeParent(p))
	w.wantRevoked(t, p)
	wantSame(t, true, stillConnected(own))
	wantRefusal(t, errOf(redeem(p, "x", w.ben, w.parent, w.child)), cotal.PermissionDenied, "acme.parent: it is revoked")
	wantRefusal(t, p.RegisterHandle(p.Ctx, [][]byte{w.parent}), cotal.PermissionDenied, "revoked")
	wantRefusal(t, p.RevokeHandle(p.Ctx, opID("typo"), "acme", "parnet"), cotal.NotFound, "acme.parnet")
	wantRefusal(t, p.RevokeHandle(p.Ctx, opID("wild"), "acme", "*"), cotal.BadRequest, "handle id")
}

func TestSignerAndHandleRecords(t *testing.T) {
	w, p := newHandleWorld(t)
	register := func(leaf []byte) error { return p.RegisterHandle(p.Ctx, [][]byte{w.parent, leaf}) }
	natstest.OK(t, register(w.child))
	wantRefusal(t, register(w.childWith(t, "ann", "charge", "refund")), cotal.AlreadyExists, "another handle")
	wantRefusal(t, register(w.childWith(t, "eve", "child", "new")), cotal.PermissionDenied, "signature")
	wantRefusal(t, register(w.live(t, "ann")), cotal.BadRequest, "never stored")

	acme := w.anchor("acme", "com.acme")
	add := func(old, new string) error {
		return errOf(p.AddSigner(p.Ctx, bytes.Replace(acme, []byte(old), []byte(new), 1)))
	}
	natstest.OK(t, add("", ""))
	wantRefusal(t, add("wipe", "more"), cotal.AlreadyExists, "different fields")
	wantRefusal(t, add("roles", "rules"), cotal.ContractInvalid, "unknown key")
	wantRefusal(t, add("com.acme", "local.nobody"), cotal.NotFound, "never activated")
	natstest.OK(t, add(w.millis(48*time.Hour), w.millis(time.Minute)))
	wantRefusal(t, add("", ""), cotal.AlreadyExists, "different fields")

	a := natstest.Must(redeem(p, "1", w.ben, w.parent, w.child))(t)
	natstest.OK(t, p.RevokeSigner(p.Ctx, "ann"))
	natstest.Must(p.Verify(p.Ctx, a.Credential))(t)
	wantRefusal(t, errOf(redeem(p, "2", w.ben, w.parent, w.child)), cotal.PermissionDenied, "key ann is revoked")
	wantRefusal(t, errOf(p.AddSigner(p.Ctx, w.anchor("ann", "local.ann"))), cotal.PermissionDenied, "revoked")
	wantRefusal(t, p.RevokeSigner(p.Ctx, "anne"), cotal.NotFound, "anne")
	natstest.Must(redeem(p, "2", w.ann, w.parent))(t)
	w.Advance(time.Minute)
	wantRefusal(t, errOf(redeem(p, "3", w.ann, w.parent)), cotal.PermissionDenied, "valid only")
}

// interleave runs do, and runs rival to completion just before do's write number n. It reports whether do made that many writes.
func interleave(t testing.TB, p *pt.Process, n int, rival, do func() error) (reached bool, err error) {
	p.Before(func(string) {
		if n--; n == -1 {
			if err := rival(); err != nil {
				t.Error(err)
			}
		}
	})
	defer p.Before(nil)
	err = do()
	return n < 0, err
}
