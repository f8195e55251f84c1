//go:build integration

package commit_test

import (
	"bytes"
	"context"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

func TestHandlesInTheClient(t *testing.T) {
	inOneSpace(t, map[string]func(*testing.T, *cotaltest.Space){
		"a signed target must be the request's": testHandleTargets, "redemption confers": testConferral,
		"revocation": testRevokedHandle, "an accepted goal goes on unless it is reauthorized": testReauthorization})
}

// issuer returns an issuer with a key of owner, valid for the world's commands.
func (w *world) issuer(owner *cotal.Conn, more ...any) cotal.Issuer {
	for _, name := range []string{"ping", "build", "note"} {
		more = append(more, map[string]any{"name": name})
	}
	s := w.Signer(owner.Self().ID, map[string]any{"handles": []any{map[string]any{"endpoint": w.def.Endpoint, "commands": more}}})
	return cotal.Issuer{Space: string(s.Space), KeyID: s.KeyID, Key: s.Key}
}

// terms returns the terms of a live handle.
func (w *world) terms(holder *cotal.Conn, commands ...string) cotal.Terms {
	grant := wire.HandleGrant{Endpoint: w.def.Endpoint}
	for _, name := range commands {
		grant.Commands = append(grant.Commands, wire.HandleCommand{Name: name})
	}
	return cotal.Terms{Holder: holder.Self(), Grants: []wire.HandleGrant{grant}, For: 10 * time.Minute, Epoch: 1}
}

func (w *world) sturdy(i cotal.Issuer, owner *cotal.Conn, t cotal.Terms) ep.Chain {
	t.Epoch = 0
	chain := cotaltest.Must(i.Issue(t))(w.t)
	cotaltest.OK(w.t, owner.RegisterHandle(w.ctx, chain))
	return chain
}

func testAttenuation(t *testing.T, s *cotaltest.Space) {
	w, effects := newWorld(t, s), new(counter)
	served := w.serve(w.creds, effects.all())
	bob, bobs := w.caller("bob", "note")
	issuer := w.issuer(bob)
	issue := func(change func(*cotal.Terms, *cotal.Issuer)) ep.Chain {
		terms, by := w.terms(w.alice, "ping"), issuer
		change(&terms, &by)
		return cotaltest.Must(by.Issue(terms))(t)
	}
	good, parent := issue(func(*cotal.Terms, *cotal.Issuer) {}), w.sturdy(issuer, bob, w.terms(bob, "ping", "build"))
	child := cotaltest.Must(issuer.Attenuate(parent, w.terms(w.alice, "ping")))(t)
	short := issue(func(h *cotal.Terms, _ *cotal.Issuer) { h.For = time.Millisecond })
	for _, c := range []struct {
		name  string
		chain ep.Chain
		want  string
	}{
		{"live", good, "ok"},
		{"sturdy", w.sturdy(issuer, bob, w.terms(w.alice, "ping")), "ok"},
		{"a child", child, "ok"},
		{"this instance", issue(func(h *cotal.Terms, _ *cotal.Issuer) { h.Grants[0].Instance = served.Self.Instance }), "ok"},
		{"another instance", issue(func(h *cotal.Terms, _ *cotal.Issuer) { h.Grants[0].Instance = bob.Self().UID }), denied},
		{"another command", issue(func(h *cotal.Terms, _ *cotal.Issuer) { *h = w.terms(w.alice, "build") }), denied},
		{"beyond the key's scope", issue(func(h *cotal.Terms, _ *cotal.Issuer) { *h = w.terms(w.alice, "ping", "job") }), denied},
		{"another holder's", parent, denied},
		{"a child without its parent", child[1:], denied},
		{"another space", issue(func(_ *cotal.Terms, i *cotal.Issuer) { i.Space = "other" }), denied},
		{"an unknown key", issue(func(_ *cotal.Terms, i *cotal.Issuer) { i.KeyID = "unknown" }), denied},
		{"forged", ep.Chain{bytes.Replace(good[0], []byte(`[{"name":"ping"}`), []byte(`[{"name":"note"},{"name":"ping"}`), 1)}, denied},
		{"another epoch", issue(func(h *cotal.Terms, _ *cotal.Issuer) { h.Epoch = 2 }), "expired not-executed"},
		{"expired", short, "expired not-executed"},
		{"not registered", issue(func(h *cotal.Terms, _ *cotal.Issuer) { h.Epoch = 0 }), "failed-precondition not-executed"},
		{"empty", nil, "contract-invalid not-executed"},
		{"no JSON", ep.Chain{[]byte("{")}, "bad-request not-executed"},
	} {
		effects.gives(t, c.name, w.try("ping", cotal.WithHandle(c.chain)), c.want)
	}
	effects.gives(t, "a slot of another form", w.try("ping", cotal.Auth(`{"v":1,"admin":true}`)), "bad-request not-executed")
	effects.gives(t, "a goal beyond the handle", w.try("build", cotal.WithHandle(good)), denied)
	effects.gives(t, "an effect beyond the handle", w.try("note", cotal.WithHandle(good)), "permission-denied unknown")
	effects.gives(t, "a handle beyond the credential", bobs.Call(w.ctx, "ping", 2, nil, cotal.WithHandle(parent)), denied)
	refused(t, second(issuer.Attenuate(parent, w.terms(w.alice, "note"))), ep.PermissionDenied)
	w.RevokeSigner(issuer.KeyID)
	effects.gives(t, "a revoked key", w.try("ping", cotal.WithHandle(good)), denied)
}

func testHandleTargets(t *testing.T, s *cotaltest.Space) {
	w, effects := newWorld(t, s, declare(func(d *ep.Declaration) { d.Modes = []ep.Mode{ep.Any} }, "ping")), new(counter)
	w.serve(w.creds, effects.all())
	bob, _ := w.caller("bob")
	own, other := w.alice.Self().Target(), bob.Self().Target()
	issuer := w.issuer(w.alice, map[string]any{"name": "ping", "targetOwner": own.Owner},
		map[string]any{"name": "ping", "targetOwner": own.Owner, "targetActor": own.Actor, "targetLifecycleUid": own.UID})
	triple := wire.HandleCommand{Name: "ping", TargetOwner: own.Owner, TargetActor: own.Actor, TargetLifecycleUID: own.UID}
	for _, c := range []struct {
		name    string
		granted wire.HandleCommand
		target  ep.Target
		want    string
	}{
		{"the triple", triple, own, "ok"},
		{"another triple", triple, other, "expired not-executed"},
		{"the owner", wire.HandleCommand{Name: "ping", TargetOwner: own.Owner}, own, "ok"},
		{"another owner", wire.HandleCommand{Name: "ping", TargetOwner: own.Owner}, other, denied},
		{"no target", wire.HandleCommand{Name: "ping"}, own, denied},
	} {
		terms := w.terms(w.alice)
		terms.Grants[0].Commands = []wire.HandleCommand{c.granted}
		effects.gives(t, c.name, w.try("ping", cotal.Target(ep.Any, c.target), cotal.WithHandle(cotaltest.Must(issuer.Issue(terms))(t))), c.want)
	}
}

// redeem redeems a chain, and makes the world call with the resulting credential.
func (w *world) redeem(holder *cotal.Conn, chain ep.Chain) *cotal.Redeemed {
	w.t.Helper()
	r := cotaltest.Must(holder.Redeem(w.ctx, chain, 0))(w.t)
	w.t.Cleanup(r.Close)
	w.e = cotaltest.Must(r.Endpoint(w.ctx, w.def.Endpoint))(w.t)
	return r
}

func testConferral(t *testing.T, s *cotaltest.Space) {
	w, effects := newWorld(t, s, func(def *ep.Definition) { def.Private = true }), new(counter)
	w.serve(w.creds, effects.all())
	bob := w.Agent(w.name("bob"), map[string]any{"reads": "mediated"})
	issuer := w.issuer(w.alice)
	chain := cotaltest.Must(issuer.Issue(w.terms(bob, "ping", "build")))(t)
	w.e = cotaltest.Must(bob.Endpoint(w.ctx, w.def.Endpoint))(t)
	effects.gives(t, "before the redemption", w.try("ping", cotal.WithHandle(chain)), denied)
	refused(t, second(w.alice.Redeem(w.ctx, chain, 0)), ep.PermissionDenied)
	r := w.redeem(bob, chain)
	effects.gives(t, "a call", w.try("ping"), "ok")
	effects.gives(t, "a goal", w.try("build"), "ok")
	effects.gives(t, "what the handle lacks", w.try("note"), denied)
	r.Close()
	effects.gives(t, "after Close", w.try("ping"), "unavailable not-executed")
	cotaltest.OK(t, bob.Err())
}

func testRevokedHandle(t *testing.T, s *cotaltest.Space) {
	w, effects := newWorld(t, s), new(counter)
	w.serve(w.creds, effects.all())
	issuer, own := w.issuer(w.alice), w.e
	parent := w.sturdy(issuer, w.alice, w.terms(w.alice, "ping"))
	child := cotaltest.Must(issuer.Attenuate(parent, w.terms(w.alice, "ping")))(t)
	r := w.redeem(w.alice, child)
	bob, _ := w.caller("bob")
	refused(t, bob.RevokeHandle(w.ctx, parent), ep.PermissionDenied) // bob is not the issuer
	effects.gives(t, "in force", own.Call(w.ctx, "ping", 2, nil, cotal.WithHandle(child)), "ok")
	records := store.Bucket(w.Dial("handle-writer", "authority", nil), cotaltest.Name.Bucket("records"))
	key := ep.Join("handle", issuer.KeyID, cotaltest.Must(wire.ParseHandle(parent[0]))(t).ID, "status")
	_, reader := w.stores()
	sound := cotaltest.Must(reader.Get(w.ctx, key))(t)
	cotaltest.Must(records.Append(w.ctx, key, []byte(`{"state":1}`), nil))(t)
	effects.gives(t, "its parent's status is unreadable", own.Call(w.ctx, "ping", 2, nil, cotal.WithHandle(child)), "unavailable not-executed")
	cotaltest.Must(records.Append(w.ctx, key, sound.Data, nil))(t)
	cotaltest.OK(t, w.alice.RevokeHandle(w.ctx, parent))
	effects.gives(t, "its parent is revoked", own.Call(w.ctx, "ping", 2, nil, cotal.WithHandle(child)), denied)
	refused(t, second(w.alice.Redeem(w.ctx, child, 0)), ep.PermissionDenied)
	receive(w, r.Done())
}

func testReauthorization(t *testing.T, s *cotaltest.Space) {
	for _, reauthorize := range []bool{false, true} {
		w := newWorld(t, s, declare(func(d *ep.Declaration) { d.Reauthorize = reauthorize }, "build"))
		careless := handlers{"build": func(ctx context.Context, r *cotal.Request) (any, error) {
			c, err := r.Checkpoint(ctx, "approval", time.Minute)
			if err != nil {
				return nil, err
			} else if _, err = c.Wait(ctx); err == cotal.ErrEnded {
				return nil, err
			}
			return 1, nil
		}}
		first, issuer := w.serve(w.creds, careless), w.issuer(w.alice)
		plain := w.submit("build", 1)
		held := w.submit("build", 1, cotal.WithHandle(cotaltest.Must(issuer.Issue(w.terms(w.alice, "build")))(t)))
		tokens := []string{cotaltest.Must(plain.Waiting(w.ctx))(t), cotaltest.Must(held.Waiting(w.ctx))(t)}
		w.RevokeSigner(issuer.KeyID)
		want := "failed permission-denied"
		if !reauthorize { // even a new run does not check the handle again
			first.stop()
			w.serve(w.creds, careless)
			want = "succeeded 1"
		}
		for _, token := range tokens {
			cotaltest.OK(t, w.e.Resume(w.ctx, token, ""))
		}
		w.ends(plain, "succeeded 1")
		w.ends(held, want)
	}
}
