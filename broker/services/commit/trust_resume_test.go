//go:build integration

package commit_test

import (
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

func TestSignedResume(t *testing.T) {
	inOneSpace(t, map[string]func(*testing.T, *cotaltest.Space){
		"one checkpoint": func(t *testing.T, s *cotaltest.Space) { testSignedResume(t, newWorld(t, s)) },
		"required":       testRequiredSignature,
	})
}

func testSignedResume(t *testing.T, w *world) {
	key := func(role, endpoint string) cotal.Issuer {
		s := w.Signer(w.alice.Self().ID, map[string]any{role: []any{endpoint}})
		return cotal.Issuer{Space: string(s.Space), KeyID: s.KeyID, Key: s.Key}
	}
	own, revoked := key(wire.RoleResume, w.def.Endpoint), key(wire.RoleResume, w.def.Endpoint)
	w.RevokeSigner(revoked.KeyID)
	forged := own
	forged.Key = revoked.Key
	bob, asBob := w.caller("bob")
	w.serve(w.creds, handlers{"build": pause, "ping": double, "note": double})
	goal := w.submit("build", long)
	token := cotaltest.Must(goal.Waiting(w.ctx))(t)
	same := func(*ep.SignedResume) {}
	sign := func(by cotal.Issuer, change func(*ep.SignedResume), lifetime time.Duration) cotal.CallOption {
		r := ep.SignedResume{Token: token, GoalID: goal.GoalID, AnswerID: "yes", Holder: w.alice.Self()}
		change(&r)
		return cotaltest.Must(by.SignResume(r, lifetime))(t)
	}
	good, forBob := sign(own, same, time.Hour), sign(own, func(r *ep.SignedResume) { r.Holder = bob.Self() }, time.Hour)
	for _, c := range []struct {
		name   string
		by     *cotal.Endpoint
		signed cotal.CallOption
		want   string
	}{
		{"another role", w.e, sign(key(wire.RoleReceipts, w.def.Endpoint), same, time.Hour), denied},
		{"another scope", w.e, sign(key(wire.RoleResume, "com.acme.other"), same, time.Hour), denied},
		{"a revoked key", w.e, sign(revoked, same, time.Hour), denied},
		{"a wrong signature", w.e, sign(forged, same, time.Hour), denied},
		{"another holder", w.e, forBob, denied},
		{"another presenter", asBob, good, denied},
		{"another holder who presents it", asBob, forBob, denied},
		{"another token", w.e, sign(own, func(r *ep.SignedResume) { r.Token = "other" }, time.Hour), denied},
		{"another goal", w.e, sign(own, func(r *ep.SignedResume) { r.GoalID = "other" }, time.Hour), denied},
		{"another answer", w.e, sign(own, func(r *ep.SignedResume) { r.AnswerID = "no" }, time.Hour), denied},
		{"expired", w.e, sign(own, same, 0), "expired not-executed"},
		{"good", w.e, good, "ok"},
		{"a second use", w.e, good, "conflict not-executed"},
	} {
		equal(t, c.name+": "+c.want, c.name+": "+verdictOf(c.by.Resume(w.ctx, token, "yes", c.signed, cotal.ID(strings.ReplaceAll(c.name, " ", "-")))))
	}
	w.RevokeSigner(own.KeyID)
	cotaltest.OK(t, w.e.Resume(w.ctx, token, "yes", good, cotal.ID("good"))) // a repeated call gets its first answer
	w.ends(goal, `succeeded "yes"`)

	equal(t, "bad-request not-executed", verdictOf(w.try("ping", good)))
	equal(t, "ok", verdictOf(w.try("ping")))
}

// testRequiredSignature resumes an action that declares signedResume, and one that does not.
func testRequiredSignature(t *testing.T, s *cotaltest.Space) {
	w := newWorld(t, s, func(d *ep.Definition) {
		d.Commands = append(d.Commands, ep.CommandDefinition{Declaration: ep.Declaration{Name: "deploy", Action: true, SignedResume: true}})
	})
	signer := w.Signer(w.alice.Self().ID, map[string]any{wire.RoleResume: []any{w.def.Endpoint}})
	issuer := cotal.Issuer{Space: string(signer.Space), KeyID: signer.KeyID, Key: signer.Key}
	w.serve(w.creds, handlers{"build": pause, "deploy": pause})

	goal := w.submit("deploy", long)
	token := cotaltest.Must(goal.Waiting(w.ctx))(t)
	equal(t, denied, verdictOf(w.e.Resume(w.ctx, token, "unsigned")))
	signed := cotaltest.Must(issuer.SignResume(ep.SignedResume{Token: token, GoalID: goal.GoalID, AnswerID: "signed", Holder: w.alice.Self()}, time.Hour))(t)
	equal(t, "ok", verdictOf(w.e.Resume(w.ctx, token, "signed", signed)))
	w.ends(goal, `succeeded "signed"`)

	goal = w.submit("build", long)
	equal(t, "ok", verdictOf(w.e.Resume(w.ctx, cotaltest.Must(goal.Waiting(w.ctx))(t), "unsigned")))
	w.ends(goal, `succeeded "unsigned"`)
}
