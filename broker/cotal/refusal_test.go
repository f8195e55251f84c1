package cotal_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/cotal"
	pt "github.com/cotalctl/cotalctl/broker/cotal/internal/planetest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire"
)

func TestRefusalsWriteNothing(t *testing.T) {
	w, p := newWorld(t)
	ctx, op, soon, bob := p.Ctx, opID("new"), w.inAnHour(), wire.Principal{Owner: "local", Actor: "bob"}
	eve := natstest.Must(p.Activate(ctx, opID("eve"), wire.Principal{Owner: "local", Actor: "eve"}, nil))(t)
	natstest.OK(t, w.takeover(p))
	root, static := natstest.Must(p.MintRoot(ctx, w.ada, 2, soon))(t), w.agent(t, "static", "c").JWT
	wrongUID, before := wire.Holder{Principal: ada, LifecycleUID: eve.LifecycleUID}, w.State(t)
	borrowed := cotal.Credential{ID: root.ID, LifecycleUID: root.LifecycleUID, Principal: "local.eve"}
	for _, c := range []struct {
		err  error
		code cotal.Code
		text string
	}{
		{errOf(p.MintRoot(ctx, w.ada, 1, soon)), "expired", "epoch 2, not 1"},
		{errOf(p.MintStatic(ctx, w.ada, 0, static)), "expired", "epoch 2, not 0"},
		{errOf(p.Verify(ctx, w.root)), "expired", "not the root of epoch 2"},
		{errOf(p.MintRoot(ctx, wrongUID, 1, soon)), "expired", "has the lifecycle " + w.ada.LifecycleUID},
		{errOf(p.Takeover(ctx, op, wrongUID)), "expired", "has the lifecycle"},
		{p.Retire(ctx, op, wrongUID), "expired", "has the lifecycle"},
		{errOf(p.MintRoot(ctx, w.ada, 2, w.Now())), "expired", "expired at"},
		{errOf(p.MintRoot(ctx, w.ada, 2, soon.AddDate(300, 0, 0))), "bad-request", "ten years"},
		{errOf(p.Verify(ctx, borrowed)), "unauthenticated", "no entry"},
		{errOf(p.Verify(ctx, cotal.Credential{})), "unauthenticated", "malformed"},
		{errOf(p.MintStatic(ctx, eve, 1, static)), "bad-request", "principal:local.eve"},
		{errOf(p.MintStatic(ctx, w.ada, 2, static)), "bad-request", "must name the user's own key"},
		{errOf(p.MintStatic(ctx, eve, 1, "x")), "bad-request", "signed user JWT"},
		{errOf(p.Activate(ctx, op, ada, nil)), "already-exists", "is active"},
		{errOf(p.Activate(ctx, opID("birth"), bob, nil)), "conflict", "another operation"},
		{errOf(p.Activate(ctx, opID("a.b"), bob, nil)), "bad-request", "operation id"},
		{errOf(p.Activate(ctx, cotal.Op{ID: "new"}, bob, nil)), "bad-request", "requester"},
		{errOf(p.Activate(ctx, op, wire.Principal{Owner: "local", Actor: "*"}, nil)), "bad-request", "principal"},
		{errOf(p.Activate(ctx, op, bob, cotal.Params{"uid": pt.SomeID})), "bad-request", "the plane assigns"},
		{errOf(p.Activate(ctx, op, bob, cotal.Params{"allowPublish": []string{"a..b"}})), "bad-request", "allowPublish"},
		{errOf(p.Show(ctx, bob)), "not-found", "never activated"},
		{p.Revoke(ctx, op, cotal.Credential{ID: "none", LifecycleUID: pt.SomeID}), "not-found", "no entry"},
		{p.RetireInstance(ctx, op, cotal.Instance{Endpoint: "*", ID: pt.SomeID}), "bad-request", "instance"},
		{errOf(w.TryStart(t, func(c *cotal.Config) { c.Space, c.Claim = "other", p.Config.Claim })), "bad-request", "space main, not other"},
	} {
		wantRefusal(t, c.err, c.code, c.text)
	}
	natstest.Must(p.Verify(ctx, root))(t)
	w.Advance(time.Hour)
	wantRefusal(t, errOf(p.Verify(ctx, root)), "expired", "expired at")
	wantSame(t, before, w.State(t))
}

func TestBucketOfTheWrongShape(t *testing.T) {
	w, p := newWorld(t)
	for _, c := range []struct {
		resource, setting string
		edit              func(*nats.StreamConfig)
	}{
		{"auth", "allow_direct", func(c *nats.StreamConfig) { c.AllowDirect = true }},
		{"auth", "max_age", func(c *nats.StreamConfig) { c.MaxAge = time.Hour }},
		{"records", "max_msgs", func(c *nats.StreamConfig) { c.MaxMsgs = 1000 }},
		{"records", "max_bytes", func(c *nats.StreamConfig) { c.MaxBytes = 1 << 20 }},
	} {
		js := w.Admin(c.resource)
		right := natstest.Must(js.StreamInfo("KV_cotal_" + c.resource + "_main"))(t).Config
		wrong := right
		c.edit(&wrong)
		natstest.Must(js.UpdateStream(&wrong))(t)
		wantRefusal(t, errOf(cotal.Open(p.Ctx, p.Config)), cotal.FailedPrecondition, c.setting)
		wantRefusal(t, p.Resume(p.Ctx), cotal.FailedPrecondition, c.setting)
		wantRefusal(t, errOf(p.MintRoot(p.Ctx, w.ada, 1, w.inAnHour())), cotal.FailedPrecondition, c.setting)
		natstest.Must(js.UpdateStream(&right))(t)
		natstest.Must(p.MintRoot(p.Ctx, w.ada, 1, w.inAnHour()))(t)
	}
}

func TestDamagedRowsAreNeverAbsence(t *testing.T) {
	w, p := newWorld(t)
	w.register(t, p)
	uid := w.ada.LifecycleUID
	root := func() error { return errOf(p.MintRoot(p.Ctx, w.ada, 1, w.inAnHour())) }
	derived := func() error { return errOf(p.MintDerived(p.Ctx, w.ada, "c", w.inAnHour(), "handle.k.h")) }
	natstest.OK(t, derived())
	before := w.State(t)
	for _, c := range []struct {
		resource, key string
		call          func() error
	}{
		{"auth", "gate." + uid, root},
		{"auth", "cred." + uid + ".root-1", root},
		{"auth", "srcgate.k.h", derived},
		{"auth", "epgate.com_acme_billing." + billing.ID, func() error { return registerBilling(p, "again", 2) }},
		{"auth", "stage.birth.intent", func() error { return p.Resume(p.Ctx) }},
		{"records", "lifecycle.local.Ada", func() error { return activateAda(p) }},
		{"records", "uid." + uid, func() error { // the first UID that a new process generates
			return errOf(w.Twin(t, p).Activate(p.Ctx, opID("b"), biller, nil))
		}},
		{"auth", "cred." + uid + ".c", func() error { return w.retire(p) }},
		{"records", "frontier." + uid, func() error { return w.retire(p) }},
	} {
		for _, damage := range []string{"DEL", "PURGE", `{"stream":"DM","seq":1}`, strings.Replace(before[c.key], "{", `{"more":1,`, 1)} {
			w.Put(t, c.resource, c.key, damage)
			wantRefusal(t, c.call(), cotal.Internal, c.key)
		}
		w.Put(t, c.resource, c.key, before[c.key])
	}
	const head = "lifecycle.local.Ada"
	w.Put(t, "records", head, strings.Replace(before[head], `"Ada"`, `"Eve"`, 1))
	wantRefusal(t, errOf(p.Resolve(p.Ctx, ada)), cotal.Internal, head)
	w.Put(t, "records", head, before[head])
	w.Put(t, "records", "frontier."+uid, `{"lifecycleUid":"`+uid+`","opId":"foreign","streams":{"DM":1}}`)
	wantRefusal(t, w.retire(p), cotal.Internal, "names operation foreign")
	wantSame(t, "retiring", natstest.Must(p.Show(p.Ctx, ada))(t).State)
}

func TestClockJump(t *testing.T) {
	w, p := newWorld(t)
	w.addStatic(t, p)
	p = w.Twin(t, p, func(c *cotal.Config) { c.MaxSkew = time.Hour })
	natstest.Must(p.MintRoot(p.Ctx, w.ada, 1, w.inAnHour()))(t)
	before := w.State(t)
	for _, jump := range []time.Duration{-48 * time.Hour, 96 * time.Hour} {
		w.Advance(jump)
		wantRefusal(t, errOf(p.MintRoot(p.Ctx, w.ada, 1, w.inAnHour())), cotal.FailedPrecondition, "clocks")
		wantRefusal(t, errOf(p.Verify(p.Ctx, w.root)), cotal.FailedPrecondition, "clocks")
	}
	wantSame(t, before, w.State(t))

	// By the plane's clock the static credential has expired. The broker would admit it for another day.
	natstest.OK(t, w.takeover(p))
	w.wantDropped(t, p)
	m := natstest.Must(w.Admin("auth").GetLastMsg("KV_cotal_auth_main", "$KV.cotal_auth_main.cred."+w.ada.LifecycleUID+"."+w.static.PublicKey))(t)
	end := m.Time.Add(natstest.Must(time.ParseDuration(m.Header.Get("Nats-TTL")))(t))
	if beyond := end.Sub(time.Unix(w.static.Expires, 0)); beyond <= 0 || beyond > 10*time.Minute {
		t.Errorf("the row outlives its credential by %s, want a few minutes", beyond)
	}
}

func TestWhichRowsExpire(t *testing.T) {
	w, p := newWorld(t)
	w.withDeadRegistration(t, p)
	natstest.Must(p.MintDerived(p.Ctx, w.ada, "c", w.inAnHour(), "handle.k.h"))(t)
	natstest.OK(t, p.Retire(p.Ctx, opID("end"), w.ada))
	var got []string
	for key := range w.State(t) {
		if key, ok := strings.CutPrefix(key, "TTL "); ok {
			got = append(got, strings.NewReplacer(w.ada.LifecycleUID, "U", billing.ID, "I", w.static.PublicKey, "K").Replace(key))
		}
	}
	slices.Sort(got)
	wantSame(t, []string{"bysrc.k.h.U.c", "cred.U.c", "epcred.com_acme_billing.I.K", "stage.birth.intent", "stage.end.intent",
		"stage.first.intent"}, got)
}

func TestPlaneThatLostItsClaim(t *testing.T) {
	w, p := newWorld(t)
	before := w.State(t)
	w.Put(t, "auth", "plane", strings.Replace(string(p.Config.Claim.Row().Value), `"generation":1`, `"generation":2`, 1))
	wantRefusal(t, w.takeover(p), cotal.Unavailable, "fenced")
	wantRefusal(t, errOf(p.MintRoot(p.Ctx, w.ada, 1, w.inAnHour())), cotal.Unavailable, "fenced")
	wantRefusal(t, errOf(p.Verify(p.Ctx, w.root)), cotal.Unavailable, "fenced")
	wantSame(t, before, w.State(t))
}
