//go:build integration

package plane

import (
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/cotal/creds"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
)

// TestLoginNeedsTheCurrentRoot connects with login tokens that the plane has signed, but whose ledger entry is not the valid root (§10).
func TestLoginNeedsTheCurrentRoot(t *testing.T) {
	r := newRig(t, "split")
	signed := func(actor, uid, credential string) []nats.Option {
		act := Act{Owner: "local", Actor: actor, LifecycleUID: uid, CredentialID: credential}
		return withBearer(natstest.Must(r.bearer(agentProfile, act, r.loginParams(api.Grants{}), time.Now().Add(time.Hour)))(t))
	}
	ann, ben := r.agent("local.ann"), r.agent("local.ben")
	unstamped := natstest.Must(creds.Parse([]byte(ann.Creds)))(t).Users[0].Key // the file's entry is active, but the head does not name it
	r.denied(signed("ann", ann.Principal.UID, unstamped))

	first, second := natstest.Must(r.exchanged(ann.Secret, api.Login{}))(t), natstest.Must(r.exchanged(ann.Secret, api.Login{}))(t)
	want(t, "the credential of a second exchange", second.CredentialID, first.CredentialID)
	want(t, "the lifecycle", first.UID, ann.Principal.UID)
	r.admitted(signed("ann", ann.Principal.UID, first.CredentialID))
	r.denied(signed("ann", ann.Principal.UID, unstamped))

	expires := time.Now().Add(3 * time.Second)
	brief := natstest.Must(r.plane.MintRoot(t.Context(), Act{Owner: "local", Actor: "ben", LifecycleUID: ben.Principal.UID}.holder(), 1, expires))(t)
	r.denied(signed("ben", ann.Principal.UID, first.CredentialID))
	natstest.Until(t, "the entry to expire", func() bool { return time.Now().After(expires) })
	r.denied(signed("ben", ben.Principal.UID, brief.ID))
	r.admitted(withBearer(natstest.Must(r.exchanged(ben.Secret, api.Login{}))(t)))

	root := cotal.Credential{ID: first.CredentialID, Principal: first.Principal, LifecycleUID: first.UID}
	natstest.OK(t, r.plane.Revoke(t.Context(), cotal.Op{ID: "revoke", By: "local.manager"}, root))
	r.denied(withBearer(first))
	r.denied(withBearer(second))
}

// TestViewLogin checks that only a person gets a view, that it replaces the profile agent, and that each login reads the ledger (§10).
func TestViewLogin(t *testing.T) {
	r, who := newRig(t, "split"), api.Who{Name: "ann", Subject: "id-ann"}
	person := api.Activation{Operation: api.Operation{Who: who, Secret: true}, Grants: api.Grants{Views: []string{"observer"}}}
	secret := natstest.Must(api.Activate.Call(t.Context(), r.admin, person))(t).Secret
	want(t, "a secret", code(r.exchanged(secret, api.Login{})), "ok")
	want(t, "a secret with the view", code(r.exchanged(secret, api.Login{View: "observer"})), api.PermissionDenied)
	var bearer api.Bearer
	for _, view := range []string{"", "observer"} {
		bearer = natstest.Must(r.exchanged(r.token("ann", time.Hour), api.Login{View: view}))(t)
		nc := r.admitted(withBearer(bearer))
		natstest.Must(nc.SubscribeSync("cotal.main.chat.>"))(t)
		natstest.OK(t, nc.FlushTimeout(time.Minute))
		want(t, "may read all channels with the view "+view, nc.LastError() == nil, view != "")
	}
	natstest.Must(api.Takeover.Call(t.Context(), r.admin, api.Operation{Who: api.Who{Name: bearer.Principal}}))(t)
	r.denied(withBearer(bearer))
}

// TestEachViewGetsItsProfile tells the profiles apart by a subject that each may use (§10).
func TestEachViewGetsItsProfile(t *testing.T) {
	r, all := newRig(t, "split"), []string{"observer", "admin", "purger", "channel-writer"}
	person := api.Activation{Operation: api.Operation{Who: api.Who{Name: "ann", Subject: "id-ann"}}, Grants: api.Grants{Views: all}}
	natstest.Must(api.Activate.Call(t.Context(), r.admin, person))(t)
	for view, rights := range map[string]string{"": "send", "observer": "chat", "admin": "chat inst", "purger": "purge", "channel-writer": "configure"} {
		bearer := natstest.Must(r.exchanged(r.token("ann", time.Hour), api.Login{View: view}))(t)
		nc := r.admitted(withBearer(bearer))
		var got []string
		for _, probe := range []struct{ right, sub, pub string }{
			{right: "chat", sub: "cotal.main.chat.>"},
			{right: "inst", sub: "cotal.main.inst.>"},
			{right: "send", pub: "cotal.main.svc.reviewer." + bearer.Principal},
			{right: "purge", pub: "$JS.API.STREAM.PURGE.CHAT_main"},
			{right: "configure", pub: "$KV.cotal_channels_main.team"},
		} {
			before := nc.LastError()
			if probe.sub != "" {
				natstest.Must(nc.SubscribeSync(probe.sub))(t)
			} else {
				natstest.OK(t, nc.Publish(probe.pub, []byte("{}")))
			}
			if natstest.OK(t, nc.FlushTimeout(time.Minute)); nc.LastError() == before {
				got = append(got, probe.right)
			}
		}
		want(t, "the rights with the view "+view, strings.Join(got, " "), rights)
	}
}

// TestInboxIDInTheName logs in as the reference implementation does: with the inbox id as the connection's name, and no user name.
func TestInboxIDInTheName(t *testing.T) {
	r, actor := newRig(t, "split"), strings.Repeat("a", 46)
	bearer := natstest.Must(r.exchanged(r.agent(actor).Secret, api.Login{}))(t)
	owner, _, _ := strings.Cut(bearer.Principal, ".")
	nonce := strings.Repeat("n", 25)
	own := owner + "-" + actor + "-" + nonce // 101 characters
	login := func(user, name string) []nats.Option {
		options := []nats.Option{nats.UserCredentialBytes([]byte(bearer.Sentinel)), nats.Name(name), nats.Token(bearer.Token)}
		if user != "" {
			options[2] = nats.UserInfo(user, bearer.Token)
		}
		return options
	}
	hasInbox := func(nc *nats.Conn, id string) bool {
		natstest.Must(nc.SubscribeSync("_INBOX_" + id + ".>"))(t)
		natstest.OK(t, nc.FlushTimeout(time.Minute))
		return nc.LastError() == nil
	}
	for _, name := range []string{own, own + strings.Repeat("n", 120-len(own))} {
		nc := r.admitted(login("", name))
		want(t, "the inbox of the name", hasInbox(nc, name), true)
		want(t, "another inbox", hasInbox(nc, nonce), false)
	}
	nc := r.admitted(login(nonce, own))
	want(t, "the inbox of the user name", hasInbox(nc, nonce), true)
	want(t, "the inbox of the name, beside a user name", hasInbox(nc, own), false)
	for _, name := range []string{"", "an-ordinary-name-of-a-program", owner + "-ben-" + nonce, "local-" + actor + "-" + nonce,
		owner + "-" + actor + "-short", own + ".>", own + strings.Repeat("n", 121-len(own))} {
		r.denied(login("", name))
	}
}
