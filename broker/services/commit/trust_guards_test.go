//go:build integration

package commit_test

import (
	"context"
	"encoding/json"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/wire/ep"
)

func TestGuards(t *testing.T) {
	inOneSpace(t, map[string]func(*testing.T, *cotaltest.Space){"hold": testHold,
		"obligations": testObligations, "a worker gets only what is allowed": testGuardedPool})
}

type decider = func(context.Context, ep.GuardQuestion) (cotal.Verdict, error)

// guarded is a world whose commands have a guard.
type guarded struct {
	*world
	guard  *world
	decide atomic.Pointer[decider]
}

func newGuarded(t *testing.T, s *cotaltest.Space) *guarded {
	g := &guarded{guard: newWorld(t, s, func(def *ep.Definition) { def.Commands = []ep.CommandDefinition{ep.GuardDefinition()} })}
	g.world = newWorld(t, s, declare(func(d *ep.Declaration) { d.Guard = g.guard.def.Endpoint }, "ping", "build", "note", "job"))
	return g
}

func (g *guarded) start() *instance {
	i := g.guard.open(g.guard.creds, nil)
	i.Guard(func(ctx context.Context, q ep.GuardQuestion) (cotal.Verdict, error) {
		return (*g.decide.Load())(ctx, q)
	})
	return g.guard.run(i)
}

func (g *guarded) set(d decider) { g.decide.Store(&d) }

func (g *guarded) says(v cotal.Verdict) {
	g.set(func(context.Context, ep.GuardQuestion) (cotal.Verdict, error) { return v, nil })
}

func testGuardAnswers(t *testing.T, s *cotaltest.Space) {
	g, effects := newGuarded(t, s), new(counter)
	g.serve(g.creds, effects.all())
	effects.gives(t, "no guard runs", g.try("ping"), denied)
	effects.gives(t, "no guard runs for a goal", g.try("build"), denied)
	g.start()
	for decision, want := range map[string]string{ep.Allow: "ok", ep.Deny: denied, "": denied, "Allow": denied} {
		g.says(cotal.Verdict{Decision: decision})
		for _, command := range []string{"ping", "build", "job"} {
			effects.gives(t, command+" after "+decision, g.try(command), want)
		}
	}
	g.says(cotal.Verdict{Decision: ep.Allow})
	effects.gives(t, "an effect", g.try("note"), "ok")
	g.says(cotal.Verdict{Decision: ep.Hold, For: time.Minute})
	effects.gives(t, "a call cannot be held", g.try("ping"), denied)
	effects.gives(t, "nor can pool work", g.try("job"), denied)
	effects.gives(t, "nor an effect", g.try("note"), "permission-denied unknown")

	g.set(func(_ context.Context, q ep.GuardQuestion) (cotal.Verdict, error) {
		equal(t, ep.GuardedRequest{Endpoint: g.def.Endpoint, Command: "ping", Caller: g.alice.Self(), RequestID: "one", Args: []byte("2")}, q.Request)
		return cotal.Verdict{Decision: ep.Allow}, errors.New("no policy")
	})
	effects.gives(t, "the guard fails", g.try("ping", cotal.ID("one")), denied)
	g.set(func(context.Context, ep.GuardQuestion) (cotal.Verdict, error) {
		<-g.ctx.Done()
		return cotal.Verdict{Decision: ep.Allow}, nil
	})
	ctx, cancel := context.WithTimeout(g.ctx, 5*time.Second)
	defer cancel()
	effects.gives(t, "the guard is silent", g.e.Call(ctx, "ping", 2, nil), denied)
}

func testHold(t *testing.T, s *cotaltest.Space) {
	g, effects := newGuarded(t, s), new(counter)
	first := g.serve(g.creds, effects.all())
	g.start()
	boss, approvals := g.caller("boss", ep.Resume)
	tokens := make(chan string, 16)
	g.set(func(_ context.Context, q ep.GuardQuestion) (cotal.Verdict, error) {
		if q.Resumed {
			return cotal.Verdict{Decision: q.AnswerID, For: time.Minute}, nil
		}
		tokens <- q.Checkpoint
		return cotal.Verdict{Decision: ep.Hold, Holder: boss.Self(), For: time.Minute}, nil
	})
	for _, c := range [][2]string{{ep.Deny, denied}, {ep.Hold, denied}, {ep.Allow, "ok"}} {
		goal := g.submit("build", 2)
		token := cotaltest.Must(goal.Waiting(g.ctx))(t)
		equal(t, token, receive(g.world, tokens))
		refused(t, goal.Resume(g.ctx, token, ep.Allow), ep.PermissionDenied) // the caller is not the checkpoint's holder
		if c[0] == ep.Allow {                                                // a hold survives a restart of the instance
			first.stop()
			g.serve(g.creds, effects.all())
		}
		equal(t, 0, effects.Load())
		cotaltest.OK(t, approvals.Resume(g.ctx, token, c[0]))
		effects.gives(t, "resumed with "+c[0], goal.Result(g.ctx, nil), c[1])
	}
	g.says(cotal.Verdict{Decision: ep.Hold, For: 100 * time.Millisecond})
	effects.gives(t, "never resumed", g.try("build"), "expired not-executed")
}

func testObligations(t *testing.T, s *cotaltest.Space) {
	g, effects := newGuarded(t, s), new(counter)
	i := g.open(g.creds, handlers{"ping": func(ctx context.Context, r *cotal.Request) (any, error) {
		equal(t, "most", r.Obligations[0].Kind)
		return effects.handle(ctx, r)
	}})
	i.Obey("most", func(_ context.Context, r *cotal.Request, value json.RawMessage) error {
		if r.Args = value; string(value) == "0" {
			return errors.New("nothing is left")
		}
		return nil
	})
	g.run(i)
	guard := g.start()
	most, got := ep.Attenuation{Kind: "most", Value: []byte("1")}, 0
	g.says(cotal.Verdict{Decision: ep.Allow, Obligations: []ep.Attenuation{most}})
	effects.gives(t, "applied", g.e.Call(g.ctx, "ping", 9, &got), "ok")
	equal(t, 2, got)
	g.says(cotal.Verdict{Decision: ep.Allow, Obligations: []ep.Attenuation{{Kind: "most", Value: []byte("0")}}})
	effects.gives(t, "refused by the endpoint", g.try("ping"), denied)
	g.says(cotal.Verdict{Decision: ep.Allow, Obligations: []ep.Attenuation{most, {Kind: "new", Value: []byte("1")}}})
	effects.gives(t, "of an unknown kind", g.try("ping"), denied)
	guard.stop()

	type forgery = func(*ep.GuardObligation, *ep.Signer)
	key := func(role, endpoint string) ep.Signer {
		return g.Signer("com.acme", map[string]any{role: []string{endpoint}})
	}
	own, otherScope, otherRole := key("obligations", g.guard.def.Endpoint), key("obligations", g.def.Endpoint), key("receipts", g.guard.def.Endpoint)
	next := make(chan forgery, 1)
	g.guard.serve(g.guard.creds, handlers{ep.GuardCommand: func(_ context.Context, r *cotal.Request) (any, error) {
		var q ep.GuardQuestion
		err := r.Decode(&q)
		digest, _ := ep.DigestOf(q.Request)
		signer, now := own, time.Now().UnixMilli()
		o := ep.GuardObligation{Seal: own.Seal(), RequestID: q.Request.RequestID, RequestDigest: digest, Attenuations: []ep.Attenuation{most},
			IssuedAt: now, Expires: now + 60_000}
		(<-next)(&o, &signer)
		signed, _ := signer.Sign(o)
		return ep.GuardAnswer{Decision: ep.Allow, Obligations: []json.RawMessage{signed}}, err
	}})
	next <- func(*ep.GuardObligation, *ep.Signer) {}
	effects.gives(t, "signed by another key of the guard's", g.try("ping"), "ok")
	for name, change := range map[string]forgery{
		"another id":      func(o *ep.GuardObligation, _ *ep.Signer) { o.RequestID = "other" },
		"another request": func(o *ep.GuardObligation, _ *ep.Signer) { o.RequestDigest = ep.Digest(nil) },
		"expired":         func(o *ep.GuardObligation, _ *ep.Signer) { o.Expires = o.IssuedAt },
		"another space":   func(o *ep.GuardObligation, _ *ep.Signer) { o.Space = "other" },
		"no space":        func(o *ep.GuardObligation, _ *ep.Signer) { o.Space = "" },
		"forged":          func(_ *ep.GuardObligation, s *ep.Signer) { *s = otherScope },
		"another scope":   func(o *ep.GuardObligation, s *ep.Signer) { o.Seal, *s = otherScope.Seal(), otherScope },
		"another role":    func(o *ep.GuardObligation, s *ep.Signer) { o.Seal, *s = otherRole.Seal(), otherRole },
	} {
		next <- change
		effects.gives(t, name, g.try("ping"), denied)
	}
}

func testGuardedPool(t *testing.T, s *cotaltest.Space) {
	g := newGuarded(t, s)
	g.serve(g.creds, nil)
	g.start()
	g.set(func(_ context.Context, q ep.GuardQuestion) (cotal.Verdict, error) {
		return map[string]cotal.Verdict{"allowed": {Decision: ep.Allow},
			"obliged": {Decision: ep.Allow, Obligations: []ep.Attenuation{{Kind: "most", Value: []byte("1")}}}}[q.Request.RequestID], nil
	})
	stopped := []*cotal.Submission{g.submit("job", 1, cotal.ID("denied")), g.submit("job", 1, cotal.ID("obliged"))}
	allowed := g.submit("job", 1, cotal.ID("allowed"))
	lease := cotaltest.Must(g.e.Lease(g.ctx, "jobs", 0))(t)
	equal(t, "allowed", lease.ID)
	cotaltest.OK(t, lease.Commit(g.ctx, 2, nil))
	g.ends(allowed, "succeeded 2")
	for _, s := range stopped {
		refused(t, s.Result(g.ctx, nil), ep.PermissionDenied)
	}
	g.drained()
}
