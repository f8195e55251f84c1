package cotal_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/cotal"
	pt "github.com/cotalctl/cotalctl/broker/cotal/internal/planetest"
	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
)

const (
	sessionID    = "Session-0123456789abcdef"
	otherSession = "Another-0123456789abcdef"
	sessionRail  = "cotal.main.eps.com_acme_billing." + sessionID
	sessionLife  = 10 * time.Minute
)

func (w *handleWorld) serve(t testing.TB, p *pt.Process) {
	w.register(t, p)
	w.serving = natstest.Must(p.MintInstance(p.Ctx, billing, 1, 1, w.server(t, "server", 1).JWT))(t)
}

// grant lets Ben attach to Ann through the billing instance.
func (w *handleWorld) grant(t testing.TB, edits ...string) []byte {
	return signAs(t, "acme", fmt.Sprintf(`{"v":1,"sessionId":%q,"nonce":%[1]q,"space":"main","issuer":{"keyId":"acme"},"window":8,
		"holder":{"id":"local.ben","lifecycleUid":%q,"processEpoch":1},"target":{"id":"local.ann","lifecycleUid":%q},"iat":%s,"exp":%s,
		"endpoint":"com.acme.billing","serving":{"instanceId":%q,"epoch":1},"subjects":{"in":"%s.1.in","out":"%[7]s.1.out"}}`,
		sessionID, w.ben.LifecycleUID, w.ann.LifecycleUID, w.millis(0), w.millis(sessionLife), billing.ID, sessionRail), edits...)
}

func (w *handleWorld) withServer(t testing.TB, p *pt.Process) {
	w.withSigners(t, p)
	w.serve(t, p)
}

// withSession opens a session and connects both halves.
func (w *handleWorld) withSession(t testing.TB, p *pt.Process) {
	w.withServer(t, p)
	w.doom(t, natstest.Must(p.OpenSession(p.Ctx, w.ben.root, w.grant(t)))(t), natstest.Must(p.AcceptSession(p.Ctx, w.serving, sessionID))(t))
}

// ended returns a check that the session is in one of the states, has both revocation marks, and has no valid half.
func (w *handleWorld) ended(states ...string) func(testing.TB, *pt.Process) {
	return func(t testing.TB, p *pt.Process) {
		t.Helper()
		w.wantRevoked(t, p)
		state := w.State(t)
		s := pt.Row[rows.Session](state, "session."+sessionID)
		if !slices.Contains(states, s.State) || !s.CallerRevoked || !s.ServeRevoked {
			t.Errorf("got %+v, want one of %v with both marks", s, states)
		}
		for _, key := range s.Creds() {
			if stateOf(state, key) == rows.Active {
				t.Errorf("%s is active", key)
			}
		}
	}
}

func closeSession(p *pt.Process) error { return p.CloseSession(p.Ctx, sessionID) }

func sweepSessions(p *pt.Process) error { return p.SweepSessions(p.Ctx) }

func (w *handleWorld) restartBen(p *pt.Process) error {
	return errOf(p.Takeover(p.Ctx, opID("op"), w.ben.Holder))
}

func restartBilling(p *pt.Process) error {
	return errOf(p.TakeoverInstance(p.Ctx, opID("op"), billing))
}

func TestSessionHalves(t *testing.T) {
	t.Parallel()
	w := &handleWorld{world: &world{Rig: pt.New(t, "split")}}
	p := w.Start(t)
	w.withSession(t, p)
	caller, server, in, out := w.doomed[0], w.doomed[1], sessionRail+".1.in", sessionRail+".1.out"
	frames := natstest.Must(server.SubscribeSync(in))(t)
	wantAdmitted(t, server, true, "pub "+out, "sub "+in)
	wantAdmitted(t, caller, true, "pub "+in, "sub "+out)
	natstest.Must(frames.NextMsg(time.Minute))(t)
	wantAdmitted(t, caller, false, "pub "+out, "sub "+in, "pub "+sessionRail+".2.in", "sub cotal.main.eps.>")
	wantAdmitted(t, server, false, "pub "+in, "sub "+out, "pub "+sessionRail+".2.out", "sub cotal.main.eps.>")

	other := natstest.Must(p.OpenSession(p.Ctx, w.ben.root, w.grant(t, sessionID, otherSession)))(t)
	spared := w.use(t, other)
	for _, c := range []cotal.Credential{w.ben.root, w.serving, w.issued[0].Credential, w.issued[1].Credential} {
		natstest.OK(t, p.CheckParty(p.Ctx, c, sessionID))
	}
	for _, c := range []cotal.Credential{w.ann.root, other.Credential, w.admit(t, p, "biller", biller.Actor).root} {
		wantRefusal(t, p.CheckParty(p.Ctx, c, sessionID), cotal.PermissionDenied, "does not belong to this session")
	}
	wantRefusal(t, errOf(p.AcceptSession(p.Ctx, w.ben.root, sessionID)), cotal.PermissionDenied, "only the serving instance")

	natstest.OK(t, closeSession(p))
	natstest.OK(t, sweepSessions(p))
	w.ended(rows.Closed)(t, p)
	wantSame(t, true, stillConnected(spared))
	wantRefusal(t, errOf(p.AcceptSession(p.Ctx, w.serving, sessionID)), cotal.FailedPrecondition, "closed")
	wantRefusal(t, errOf(p.OpenSession(p.Ctx, w.ben.root, w.grant(t))), cotal.Conflict, "already redeemed")
	wantRefusal(t, p.CloseSession(p.Ctx, "unknown"), cotal.NotFound, "")
}

func TestSessionGrantHasOneUse(t *testing.T) {
	w, p := newHandleWorld(t)
	grant := w.grant(t)
	wantRefusal(t, errOf(p.OpenSession(p.Ctx, w.ben.root, grant)), cotal.NotFound, "not registered")
	w.serve(t, p)
	wantRefusal(t, errOf(p.OpenSession(p.Ctx, w.ann.root, grant)), cotal.PermissionDenied, "presents it")
	codes, planes := make([]cotal.Code, 16), []*pt.Process{p, w.Twin(t, p)}
	var wg sync.WaitGroup
	for i := range codes {
		wg.Go(func() { codes[i] = cotal.CodeOf(errOf(planes[i%2].OpenSession(p.Ctx, w.ben.root, grant))) })
	}
	wg.Wait()
	slices.Sort(codes)
	wantSame(t, append([]cotal.Code{""}, slices.Repeat([]cotal.Code{cotal.Conflict}, 15)...), codes)
	natstest.Must(p.AcceptSession(p.Ctx, w.serving, sessionID))(t)

	natstest.OK(t, w.restartBen(p))
	natstest.Must(p.TakeoverInstance(p.Ctx, opID("restart"), billing))(t)
	root, edits := natstest.Must(p.MintRoot(p.Ctx, w.ben.Holder, 2, w.inAnHour()))(t), []string{sessionID, otherSession}
	wantRefusal(t, errOf(p.OpenSession(p.Ctx, root, w.grant(t, edits...))), cotal.Expired, "epoch 1 of local.ben")
	edits = append(edits, `"processEpoch":1`, `"processEpoch":2`)
	wantRefusal(t, errOf(p.OpenSession(p.Ctx, root, w.grant(t, edits...))), cotal.Expired, "billing is at epoch 2")
	natstest.Must(p.OpenSession(p.Ctx, root, w.grant(t, append(edits, `"epoch":1`, `"epoch":2`, ".1.", ".2.")...)))(t)
}

// TestSessionEndedWhileOpening puts a close, or a takeover of either side, before each write that follows the session's first.
func TestSessionEndedWhileOpening(t *testing.T) {
	t.Parallel()
	w := &handleWorld{world: &world{Rig: pt.New(t, "split")}}
	for i, end := range []func(*pt.Process) error{closeSession, w.restartBen, restartBilling} {
		for n := 1; n <= 6; n++ {
			if !tier.Long && n != []int{1, 6, 3}[i] {
				continue
			}
			t.Run(fmt.Sprint("end ", i, " before write ", n), func(t *testing.T) {
				p := w.Prepare(t, pt.Scenario{Setup: w.withServer})
				rival := w.Twin(t, p)
				_, err := interleave(t, p, n, func() error { return end(rival) },
					func() error { return errOf(p.OpenSession(p.Ctx, w.ben.root, w.grant(t))) })
				wantRefusal(t, err, cotal.Conflict, "")
				natstest.OK(t, sweepSessions(p))
				w.ended(rows.Closed, rows.Superseded)(t, p)
			})
		}
	}
}

// TestIssuingSessionConfersNothing kills the plane when only the last write is missing.
func TestIssuingSessionConfersNothing(t *testing.T) {
	t.Parallel()
	w := &handleWorld{world: &world{Rig: pt.New(t, "split")}}
	s := w.opening()
	w.Prepare(t, s).KillAfter(t, 6, s.Do)
	p := w.Start(t)
	wantRefusal(t, errOf(p.AcceptSession(p.Ctx, w.serving, sessionID)), cotal.FailedPrecondition, "still being opened")
	wantRefusal(t, s.Do(p), cotal.Conflict, "already redeemed")
	s.Check(t, p)
}

type failingEvictor struct{ cotal.Evictor }

func (failingEvictor) Evict(context.Context, string, ...string) (int, error) {
	return 0, errors.New("a server is silent")
}

func TestSweepFinishesAFailedClose(t *testing.T) {
	t.Parallel()
	w := &handleWorld{world: &world{Rig: pt.New(t, "split")}}
	p := w.Start(t)
	w.withSession(t, p)
	failing := w.Twin(t, p, func(c *cotal.Config) { c.Evictor, c.MaxSkew = failingEvictor{}, time.Hour })
	w.Advance(24 * time.Hour) // a clock jump expires nothing, and does not prevent a close
	wantRefusal(t, sweepSessions(failing), cotal.FailedPrecondition, "clocks")
	wantSame(t, rows.Active, stateOf(w.State(t), "session."+sessionID))
	wantRefusal(t, closeSession(failing), cotal.Unavailable, "silent")
	wantRefusal(t, sweepSessions(failing), cotal.Unavailable, "silent")
	if s := pt.Row[rows.Session](w.State(t), "session."+sessionID); s.CallerRevoked || s.ServeRevoked || !stillConnected(w.doomed[0]) {
		t.Errorf("got %+v, want no mark while the caller is connected", s)
	}
	natstest.OK(t, sweepSessions(p))
	w.ended(rows.Closed)(t, p)
}
