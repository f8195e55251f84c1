package brokerfacts_test

import (
	"errors"
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestClosingDenyBreaksOverlappingGrant(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	for deny, want := range map[string]bool{"other": true, "a.*.>": false} {
		r := s.Raw(t, s.User(t, jwt.Permissions{Sub: jwt.Permission{Allow: []string{"a.*", "a.b.>"}, Deny: []string{deny}}}))
		equal(t, "SUB a.b.> with deny "+deny, want, admitted(r, natstest.SubOp("a.b.>", "", "1")))
	}
}

func TestResponsePermission(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	requester := s.Raw(t, s.User(t, publishes("service")))
	type result struct{ Unrelated, BeforeRequest, First, Second bool }
	deny := jwt.Permission{Deny: []string{"reply"}}
	for _, tt := range []struct {
		name  string
		perms jwt.Permissions
		want  result
	}{
		{"deny alone", jwt.Permissions{Pub: deny}, result{Unrelated: true}},
		{"responses alone", jwt.Permissions{Resp: &jwt.ResponsePermission{}}, result{First: true}},
		{"responses and deny", jwt.Permissions{Pub: deny, Resp: &jwt.ResponsePermission{}}, result{First: true}},
	} {
		service := s.Raw(t, s.User(t, tt.perms))
		service.Do(natstest.SubOp("service", "", "1"))
		respond := natstest.PubOp("reply", "", "")
		got := result{Unrelated: admitted(service, natstest.PubOp("other", "", "")), BeforeRequest: admitted(service, respond)}
		requester.Do(natstest.PubOp("service", "reply", ""))
		service.Await()
		got.First, got.Second = admitted(service, respond), admitted(service, respond)
		equal(t, tt.name, tt.want, got)
	}
}

func TestReplySubjectsAreNotChecked(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	r := s.Raw(t, s.User(t, jwt.Permissions{Pub: jwt.Permission{Allow: []string{"a"}, Deny: []string{"denied"}}}))
	for reply, want := range map[string]bool{
		"other": true, "denied": true, "$KV.b.k": true,
		api + "INFO": false, "$JS.ACK.S.c.1.1.1.1.0": false, "$JS.other": false, "_R_.x": false,
	} {
		equal(t, "publish to "+reply, false, admitted(r, natstest.PubOp(reply, "", "")))
		equal(t, "reply subject "+reply, want, admitted(r, natstest.PubOp("a", reply, "")))
	}
}

func TestInboxesAreNotPrivate(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	service := s.Raw(t, s.User(t, jwt.Permissions{}))
	for grant, want := range map[string]int{"_INBOX.>": 1, "_INBOX.alice.>": 1, "_INBOX.bob.>": 0} {
		r := s.Raw(t, s.User(t, jwt.Permissions{Sub: jwt.Permission{Allow: []string{grant}}}))
		r.Do(natstest.SubOp("_INBOX.alice.>", "", "1"))
		service.Do(natstest.PubOp("_INBOX.alice.1", "", ""))
		equal(t, "messages with the grant "+grant, want, len(r.Flush().Msgs))
	}
}

func TestSystemRequestsOfOrdinaryUsers(t *testing.T) {
	t.Parallel()
	b := start(t)
	b.Raw(t, b.User(t, jwt.Permissions{})).Do(natstest.SubOp("private.subject", "", "1"))
	for _, subject := range []string{"$SYS.REQ.ACCOUNT.PING.CONNZ", "$SYS.REQ.SERVER.PING.CONNZ"} {
		contains(t, subject, "private.subject", b.do(subject, `{"subscriptions":true}`).Text)
	}
	contains(t, "STATZ", b.Account.PublicKey(), b.do("$SYS.REQ.ACCOUNT.PING.STATZ", "").Text)

	const varz = "$SYS.REQ.SERVER.PING.VARZ"
	_, err := b.js.Conn().Request(varz, nil, patience)
	equal(t, "VARZ has no responder in an ordinary account", true, errors.Is(err, nats.ErrNoResponders))
	system := b.Connect(t, b.System.User(t, publishes(varz)))
	contains(t, "VARZ in the system account", `"max_control_line"`, string(natstest.Must(system.Request(varz, nil, patience))(t).Data))
}
