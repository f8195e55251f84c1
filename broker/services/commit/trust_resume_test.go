//go:build integration

package commit_test

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/creds"
	"github.com/cotalctl/cotalctl/cotal/exchange"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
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

func TestResumeIsSigned(t *testing.T) {
	inOneSpace(t, map[string]func(*testing.T, *cotaltest.Space){"by default": testPlaneSigns, "not as an approver": testPlaneIsNoApprover})
}

// wiretap dials connections, and records what they send.
type wiretap struct {
	net.Conn
	sent *natstest.Log
}

func (w wiretap) Dial(network, address string) (net.Conn, error) {
	conn, err := net.Dial(network, address)
	return wiretap{conn, w.sent}, err
}

func (w wiretap) Write(p []byte) (int, error) {
	_, _ = w.sent.Write(p)
	return w.Conn.Write(p)
}

// holder is a caller whose action build waits at a checkpoint.
type holder struct {
	w     *world
	file  []byte
	sent  *natstest.Log
	goal  *cotal.Submission
	token string
}

func (w *world) holder(name string, opts ...cotal.Option) holder {
	h := holder{w: w, sent: new(natstest.Log), file: w.Activate(w.name(name), map[string]any{"capabilities": []any{cotaltest.Grant(w.def)}})}
	conn := w.Connect(h.file, append(opts, cotal.NATS(nats.SetCustomDialer(wiretap{sent: h.sent})))...)
	e := cotaltest.Must(conn.Endpoint(w.renew(), w.def.Endpoint))(w.t)
	h.goal = cotaltest.Must(e.Submit(w.ctx, "build", long))(w.t)
	h.token = cotaltest.Must(h.goal.Waiting(w.ctx))(w.t)
	return h
}

func (h holder) askSignature(token string) (signed ep.SignedResume, err error) {
	file := cotaltest.Must(creds.Parse(h.file))(h.w.t)
	in := api.Resumption{Endpoint: h.w.def.Endpoint, Token: token, AnswerID: "yes"}
	err = exchange.Client{URL: file.Plane}.Call(h.w.ctx, exchange.Prover{User: file.Users[0], Now: time.Now}, string(api.SignResume), in, &signed)
	return signed, err
}

// resume ends the action, and reports whether the request has named the key.
func (h holder) resume(keyID string) bool {
	h.w.t.Helper()
	cotaltest.OK(h.w.t, h.goal.Resume(h.w.ctx, h.token, "yes"))
	h.w.ends(h.goal, `succeeded "yes"`)
	return strings.Contains(h.sent.String(), keyID)
}

func testPlaneSigns(t *testing.T, s *cotaltest.Space) {
	w := newWorld(t, s)
	w.serve(w.creds, handlers{"build": pause})
	bob := w.holder("bob")
	carol := w.holder("carol")
	key := cotaltest.Must(bob.askSignature(bob.token))(t).Signer.KeyID
	equal(t, true, strings.HasPrefix(key, ep.PlaneKeyPrefix))
	for token, want := range map[string]ep.Code{bob.token: ep.PermissionDenied, "unknown": ep.PermissionDenied, "a.*": ep.BadRequest} {
		equal(t, want, ep.CodeOf(second(carol.askSignature(token))))
	}
	equal(t, true, bob.resume(key))

	released := httptest.NewServer(http.NotFoundHandler()) // a plane of an earlier release
	defer released.Close()
	equal(t, false, w.holder("dave", cotal.Plane(released.URL)).resume(key))

	w.RevokeSigner(key)
	equal(t, false, carol.resume(key))
}

func testPlaneIsNoApprover(t *testing.T, s *cotaltest.Space) {
	w := newWorld(t, s, declare(func(d *ep.Declaration) { d.SignedResume = true }, "build"))
	w.serve(w.creds, handlers{"build": pause})
	bob := w.holder("bob")
	equal(t, ep.FailedPrecondition, ep.CodeOf(second(bob.askSignature(bob.token))))
	equal(t, denied, verdictOf(bob.goal.Resume(w.ctx, bob.token, "yes")))

	// The services refuse such a signature too. The two anchors differ only in the form of their ids.
	goal := w.submit("build", long)
	resume := ep.SignedResume{Token: cotaltest.Must(goal.Waiting(w.ctx))(t), GoalID: goal.GoalID, AnswerID: "yes", Holder: w.alice.Self()}
	for _, c := range []struct{ prefix, want string }{{ep.PlaneKeyPrefix, denied}, {"other-", "ok"}} {
		key := cotaltest.Must(nkeys.CreateUser())(t)
		public := cotaltest.Must(key.PublicKey())(t)
		anchor := fmt.Sprintf(`{"keyId":%q,"publicKey":%q,"owner":"com.acme","roles":["resume"],"scope":{"resume":[%q]},
			"validFrom":1577836800000,"validTo":7258118400000}`, c.prefix+public, public, w.def.Endpoint)
		cotaltest.Must(api.AddSigner.Call(w.ctx, w.Operator(), json.RawMessage(anchor)))(t)
		signed := cotaltest.Must(cotal.Issuer{Space: string(cotaltest.Name), KeyID: c.prefix + public, Key: key}.SignResume(resume, time.Hour))(t)
		equal(t, c.want, verdictOf(w.e.Resume(w.ctx, resume.Token, "yes", signed)))
	}
}
