package checks_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

var clientFixtures = []Fixture{
	{Name: "no inbox", Code: "A025", Edit: Edits(api("DIRECT.GET.S.k"),
		func(uc *jwt.UserClaims) { uc.Sub = jwt.Permission{Deny: jwt.StringList{">"}} }), Also: Excess(),
		Entry: "$JS.API.DIRECT.GET.S.k", Witness: "$JS.API.DIRECT.GET.S.k"},
	{Name: "queue alone", Code: "A025", Edit: Edits(Untagged, api("DIRECT.GET.S.k"),
		func(uc *jwt.UserClaims) { uc.Sub = jwt.Permission{Allow: jwt.StringList{"x.> q"}} }), Also: []string{"A013"},
		Entry: "$JS.API.DIRECT.GET.S.k", Witness: "$JS.API.DIRECT.GET.S.k"},
	passes("A025", "inbox", api("DIRECT.GET.S.k")),
	passes("A025", "another prefix", Edits(api("DIRECT.GET.S.k"),
		func(uc *jwt.UserClaims) { uc.Sub.Allow = jwt.StringList{"replies.alice.>"} })),
	{Name: "publish denied", Code: "A025", Edit: Edits(PubAllow("orders.new"), PubDeny("orders.>")), Also: Excess(), Entry: "orders.new"},
	{Name: "inbox denied", Code: "A025", Edit: Edits(Untagged, func(uc *jwt.UserClaims) {
		uc.Sub = jwt.Permission{Allow: jwt.StringList{"_INBOX_n.>"}, Deny: jwt.StringList{">"}}
	}), Also: []string{"A013"}, Entry: "_INBOX_n.>"},
	{Name: "part denied", Code: "A025", Passes: true, Edit: Edits(PubAllow("orders.>"), PubDeny("orders.new")), Also: Excess()},

	{Name: "no acknowledgement", Code: "A026", Edit: Edits(Untagged,
		PubOnly("$JS.API.CONSUMER.MSG.NEXT.S.c", "$JS.API.CONSUMER.INFO.S.c")), Also: []string{"A013"},
		Entry: "$JS.API.CONSUMER.MSG.NEXT.S.c"},
	{Name: "no look-up", Code: "A026", Edit: Edits(Untagged, PubOnly("$JS.API.CONSUMER.MSG.NEXT.S.c", "$JS.ACK.S.c.>")),
		Also:  []string{"A013"},
		Entry: "$JS.API.CONSUMER.MSG.NEXT.S.c"},
	{Name: "bucket without look-up", Code: "A026", Edit: Edits(Untagged, PubOnly("$JS.API.DIRECT.GET.KV_b.$KV.b.k")),
		Also:  []string{"A013"},
		Entry: "$JS.API.DIRECT.GET.KV_b.$KV.b.k"},
	{Name: "whole pull", Code: "A026", Passes: true, Edit: Edits(Untagged,
		PubOnly("$JS.API.CONSUMER.MSG.NEXT.S.c", "$JS.API.CONSUMER.INFO.S.c", "$JS.ACK.S.c.>")), Also: []string{"A013"}},
	{Name: "own consumer", Code: "A026", Passes: true, Edit: Edits(Untagged,
		PubOnly("$JS.API.CONSUMER.MSG.NEXT.S.c", "$JS.API.CONSUMER.CREATE.S.c.x")), Also: []string{"A013"}},
	{Name: "pulled from a bucket", Code: "A026", Passes: true, Edit: Edits(Untagged,
		PubOnly("$JS.API.CONSUMER.MSG.NEXT.KV_b.c", "$JS.API.CONSUMER.CREATE.KV_b.c.$KV.b.k")), Also: []string{"A013"}},
	{Name: "bucket", Code: "A026", Passes: true, Edit: Edits(Untagged,
		PubOnly("$JS.API.DIRECT.GET.KV_b.$KV.b.k", "$JS.API.STREAM.INFO.KV_b")), Also: []string{"A018", "A013"}},
}

func TestMuteHearsNothing(t *testing.T) {
	t.Parallel()
	b := newPowerBench(t)
	perms := jwt.Permissions{Pub: jwt.Permission{Allow: jwt.StringList{"$JS.API.DIRECT.GET.S.o.a"}},
		Sub: jwt.Permission{Allow: jwt.StringList{"x.> q"}}}
	h := &liveUser{t: t, raw: b.s.Raw(t, b.s.User(t, perms)), perms: perms}
	h.fires("A025", true)
	for _, inbox := range []string{"_INBOX_h.>", "x.>", "x.r"} {
		if errs := h.raw.Do(natstest.SubOp(inbox, "", "1"))[0].Errs; len(errs) == 0 {
			t.Errorf("SUB %s is admitted, so it is not mute", inbox)
		}
	}
	if reply := h.raw.Do(natstest.PubOp(perms.Pub.Allow[0], "_INBOX_h.r", ""))[0]; len(reply.Errs) > 0 {
		t.Errorf("the request itself: got %v, want none", reply.Errs)
	}
	own := b.publisher(perms.Pub.Allow...)
	own.fires("A025", false)
	if m := own.ask(perms.Pub.Allow[0], ""); m.Data != "data of o.a" {
		t.Errorf("with an inbox: got %+v", m)
	}
}

// nats.go fails without the grant that A026 names, and works with it.
func TestHalvesFailInClients(t *testing.T) {
	t.Parallel()
	b := newPowerBench(t)
	b.durable("c", "o.>")
	kv, err := b.js.CreateKeyValue(t.Context(), jetstream.KeyValueConfig{Bucket: "b"})
	Must(t, err)
	if _, err := kv.PutString(t.Context(), "k", "v"); err != nil {
		t.Fatal(err)
	}
	for range 8 {
		if _, err := b.js.Publish(t.Context(), "o.c", nil); err != nil {
			t.Fatal(err)
		}
	}
	get := func(ctx context.Context, js jetstream.JetStream) error {
		kv, err := js.KeyValue(ctx, "b")
		if err == nil {
			_, err = kv.Get(ctx, "k")
		}
		return err
	}
	pull := func(ctx context.Context, js jetstream.JetStream) error {
		c, err := js.Consumer(ctx, "S", "c")
		if err != nil {
			return err
		}
		batch, err := c.FetchNoWait(1)
		if err != nil {
			return err
		}
		for m := range batch.Messages() {
			return m.DoubleAck(ctx)
		}
		return fmt.Errorf("no message: %w", batch.Error())
	}
	for _, tt := range []struct {
		do     func(context.Context, jetstream.JetStream) error
		half   []string
		other  string // the missing grant
		denied string
	}{
		{get, []string{"$JS.API.DIRECT.GET.KV_b.$KV.b.k"}, "$JS.API.STREAM.INFO.KV_b", "STREAM.INFO.KV_b"},
		{pull, []string{"$JS.API.CONSUMER.MSG.NEXT.S.c", "$JS.ACK.S.c.>"}, "$JS.API.CONSUMER.INFO.S.c", "CONSUMER.INFO.S.c"},
		{pull, []string{"$JS.API.CONSUMER.MSG.NEXT.S.c", "$JS.API.CONSUMER.INFO.S.c"}, "$JS.ACK.S.c.>", "$JS.ACK.S.c."},
	} {
		b.publisher(tt.half...).fires("A026", true)
		if denied, err := b.try(tt.do, tt.half...); err == nil || !strings.Contains(denied, tt.denied) {
			t.Errorf("%v: got %v and %q, want a failure for %s", tt.half, err, denied, tt.denied)
		}
		whole := append(slices.Clone(tt.half), tt.other)
		b.publisher(whole...).fires("A026", false)
		if denied, err := b.try(tt.do, whole...); err != nil || denied != "" {
			t.Errorf("%v: got %v and %q, want it to work", whole, err, denied)
		}
	}
}

// The server refuses a grant that A025 reports as denied, and admits it without the denies.
func TestDeniedGrantsNothing(t *testing.T) {
	t.Parallel()
	b := newPowerBench(t)
	for _, denied := range []bool{true, false} {
		perms := perms([]string{"orders.new"}, []string{"_INBOX_n.>"})
		if denied {
			perms.Pub.Deny, perms.Sub.Deny = jwt.StringList{"orders.>"}, jwt.StringList{">"}
		}
		h := &liveUser{t: t, raw: b.s.Raw(t, b.s.User(t, perms)), perms: perms}
		h.fires("A025", denied)
		for _, op := range []string{natstest.PubOp("orders.new", "", ""), natstest.SubOp("_INBOX_n.>", "", "1")} {
			if errs := h.raw.Do(op)[0].Errs; (len(errs) > 0) != denied {
				t.Errorf("denied %t: %.30q: got %v", denied, op, errs)
			}
		}
	}
}

func TestMisspeltEntries(t *testing.T) {
	pub := func(entries ...string) jwt.Permissions { return perms(entries, ownInbox) }
	sub := func(entries ...string) jwt.Permissions { return perms([]string{"a"}, entries) }
	deny := func(entry string) jwt.Permissions { return jwt.Permissions{Pub: jwt.Permission{Deny: []string{entry}}} }
	for _, tt := range []struct {
		wrong, right jwt.Permissions
		says         string
	}{
		{pub("JS.API.INFO"), pub("$JS.API.INFO", "JS.APIS"), "lacks its $"},
		{sub("SRV.PING"), sub("$SRV.PING"), "lacks its $"},
		{deny("SYS.REQ.>"), deny("$SYS.REQ.>"), "lacks its $"},
		{pub("$JS.API.STREAM.INFO.S.>"), pub("$JS.API.STREAM.INFO.>"), "listens on $JS.API.STREAM.INFO.*"},
		{pub("$JS.hub.API.CONSUMER.INFO.S"), pub("$JS.hub.API.CONSUMER.INFO.S.c"), "listens on $JS.hub.API.CONSUMER.INFO.*.*"},
		{deny("$JS.API.STREAM.DELETE.S.>"), deny("$JS.API.STREAM.DELETE.S"), "no request has this number of tokens"},
		{pub("$JS.ACK.S.c.*.*.*.*"), pub("$JS.ACK.S.c.*.*.*.*.*"), "nine tokens"},
		{pub("$KV.b"), pub("$KV.b.k"), "a bucket and no key"},
		{sub("$O.b"), sub("$O.b.>"), "a bucket and no key"},
		{pub("*"), pub("*", ">"), "* is one token"},
		{pub("$JS.*"), pub("$JS.>"), "* is one token"},
		{sub("_INBOX.*"), sub("_INBOX.*", "_INBOX.*.*"), "clients wait on _INBOX.<id>.*"},
		{sub("_INBOX_u"), sub("_INBOX_u.>"), "clients wait on _INBOX_u.<id>.*"},
		{pub("_INBOX.*"), responding(pub("_INBOX.*"), 1), "requests time out"},
	} {
		if !slices.ContainsFunc(setHits(tt.wrong), func(h checks.Hit) bool { return h.Code == "A036" && strings.Contains(h.Says, tt.says) }) {
			t.Errorf("%v: no A036 that says %q", tt.wrong, tt.says)
		}
		if slices.Contains(setCodes(tt.right), "A036") {
			t.Errorf("%v: got A036", tt.right)
		}
	}
}

func TestShortAcks(t *testing.T) {
	says := func(tree string) []string {
		return []string{"warning: the server has js_ack_fc_v2, so acknowledgements and flow control go to $JS." + tree + ".<domain>.<hash>.S.… and are refused"}
	}
	for _, tt := range []struct {
		v2    bool
		allow string
		want  []string
	}{
		{true, `"$JS.ACK.S.c.>"`, says("ACK")},
		{true, `"$JS.FC.S.>"`, says("FC")},
		{true, `"$JS.ACK.S.c.>", "$JS.ACK.*.*.OTHER.c.>"`, says("ACK")},
		{true, `"$JS.FC.S.>", "$JS.FC.T.>", "$JS.FC.*.*.T.>"`, says("FC")},
		{true, `"$JS.ACK.S.c.>", "$JS.ACK.*.*.S.c.>"`, nil},
		{true, `"$JS.FC.S.>", "$JS.FC._.*.S.>"`, nil},
		{true, `"$JS.ACK.hub.*.S.c.>"`, nil},
		{false, `"$JS.ACK.S.c.>"`, nil},
	} {
		text := fmt.Sprintf("jetstream {}\nfeature_flags {js_ack_fc_v2: %t}\n"+
			"authorization {users: [{user: u, password: p4ssw0rd, permissions: {publish: [%s]}}]}\n", tt.v2, tt.allow)
		r, err := audit.Bytes(audit.Config{}, "s.conf", []byte(text))
		Must(t, err)
		if diff := cmp.Diff(tt.want, Messages(r, "A037")); diff != "" {
			t.Errorf("%t, %s (-want +got):\n%s", tt.v2, tt.allow, diff)
		}
	}
}

// In an account without JetStream, JetStream grants cause one A038 and nothing else, unless a remote JetStream can answer.
func TestAccountWithoutJetStream(t *testing.T) {
	powers := strings.Fields("A004 A006 A014 A015 A016 A017 A018 A019 A020 A021 A024 A026 A028 A029 A034 A072")
	for name, edit := range map[string]func(*Hierarchy){
		"none": func(*Hierarchy) {},
		"disk": func(h *Hierarchy) { h.Account.Limits.DiskStorage = 1 },
		"tier": func(h *Hierarchy) {
			h.Account.Limits.JetStreamTieredLimits = jwt.JetStreamTieredLimits{"R1": {DiskStorage: 1}}
		},
		"domain": func(h *Hierarchy) { h.User.Pub.Allow.Add("$JS.hub.API.INFO") },
		"import": func(h *Hierarchy) {
			h.Account.Imports.Add(&jwt.Import{Account: h.Operator.SystemAccount, Subject: "$JS.API.>", Type: jwt.Service})
		},
	} {
		h := NewHierarchy(t)
		api("DIRECT.GET.S.*", "CONSUMER.CREATE.S", "CONSUMER.DURABLE.CREATE.S.*", "INFO", "FOLD", "STREAM.PURGE.S")(h.User)
		h.User.Pub.Allow.Add("$O.>", "$KV.b.k", "$JS.ACK.S.c.>")
		h.User.Sub.Allow.Add("_INBOX_u.>", "$JS.EVENT.>", "$KV.b.>", "$JS.M.>")
		edit(h)
		r, want := h.Audit(t, audit.Config{}), powers
		var got, says []string
		for _, f := range r.Findings {
			if f.Subject == "u" {
				got = deputy.Union(got, f.Code)
			}
		}
		if name == "none" {
			want, says = []string{"A038"}, []string{"warning: its account has no JetStream, so its JetStream grants do nothing and were not checked"}
		}
		if diff := cmp.Diff([][]string{want, says}, [][]string{got, Messages(r, "A038")}); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
