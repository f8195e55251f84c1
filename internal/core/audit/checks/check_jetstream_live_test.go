package checks_test

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestUnpinnedCreateIsReal(t *testing.T) {
	t.Parallel()
	b := newPowerBench(t)
	for _, tt := range []struct{ code, grant, subject, body string }{
		{"A014", "$JS.API.CONSUMER.CREATE.S", "$JS.API.CONSUMER.CREATE.S",
			`{"stream_name":"S","config":{"name":"x1","filter_subjects":["o.a","o.b"]}}`},
		{"A014", "$JS.API.CONSUMER.CREATE.S.x2", "$JS.API.CONSUMER.CREATE.S.x2",
			`{"stream_name":"S","config":{"name":"x2","filter_subjects":["o.a","o.b"]}}`},
		{"A014", "$JS.API.CONSUMER.CREATE.S.x3.*", "$JS.API.CONSUMER.CREATE.S.x3.>",
			`{"stream_name":"S","config":{"name":"x3","filter_subject":">"}}`},
		{"A015", "$JS.API.CONSUMER.DURABLE.CREATE.S.x4", "$JS.API.CONSUMER.DURABLE.CREATE.S.x4",
			`{"stream_name":"S","config":{"durable_name":"x4","ack_policy":"explicit"}}`},
	} {
		h := b.publisher(tt.grant)
		h.fires(tt.code, true)
		if m := h.ask(tt.subject, tt.body); strings.Contains(m.Data, `"error"`) || !strings.Contains(m.Data, `"num_pending":2`) {
			t.Errorf("%s: got %s, want a consumer of both messages", tt.grant, m.Data)
		}
	}
	own := b.publisher("$JS.API.CONSUMER.CREATE.S.mine.o.a")
	own.fires("A014", false)
	own.fires("A015", false)
	for _, other := range []string{"CONSUMER.CREATE.S", "CONSUMER.CREATE.S.mine", "CONSUMER.CREATE.S.mine.>",
		"CONSUMER.DURABLE.CREATE.S.mine"} {
		own.refused("$JS.API." + other)
	}
	if m := own.ask("$JS.API.CONSUMER.CREATE.S.mine.o.a", `{"stream_name":"S","config":{"name":"mine","filter_subject":"o.a"}}`); !strings.Contains(m.Data, `"num_pending":1`) {
		t.Errorf("own consumer: got %s, want the one message", m.Data)
	}
}

func TestForeignConsumerIsReal(t *testing.T) {
	t.Parallel()
	b := newPowerBench(t)
	b.durable("trusted", "o.a")
	body := func(name string) string {
		return `{"stream_name":"S","config":{"name":"` + name + `","durable_name":"` + name + `","filter_subject":"o.b","ack_policy":"explicit"}}`
	}
	h := b.publisher("$JS.API.CONSUMER.CREATE.S.*.o.b")
	h.fires("A016", true)
	if m := h.ask("$JS.API.CONSUMER.CREATE.S.trusted.o.b", body("trusted")); !strings.Contains(m.Data, `"filter_subject":"o.b"`) ||
		strings.Contains(m.Data, `"error"`) {
		t.Errorf("got %s, want the durable of another with a new filter", m.Data)
	}
	own := b.publisher("$JS.API.CONSUMER.CREATE.S.mine.o.b")
	own.fires("A016", false)
	own.refused("$JS.API.CONSUMER.CREATE.S.trusted.o.b")
	if m := own.ask("$JS.API.CONSUMER.CREATE.S.mine.o.b", body("mine")); strings.Contains(m.Data, `"error"`) {
		t.Errorf("own consumer: got %s", m.Data)
	}
}

func TestAckIsNext(t *testing.T) {
	t.Parallel()
	b := newPowerBench(t)
	b.durable("c", "o.>")
	for _, grant := range []string{"$JS.ACK.S.c.>", "$JS.ACK.*.*.S.c.>"} {
		h := b.publisher(grant)
		h.fires("A019", true)
		h.refused("$JS.API.CONSUMER.MSG.NEXT.S.c")
		head := "$JS.ACK.S.c"
		if grant != "$JS.ACK.S.c.>" {
			head = "$JS.ACK._." + accountHash(b.s.Account.PublicKey()) + ".S.c"
		}
		if m := h.ask(head+".1.1.1.1.0", `+NXT {"batch":1}`); !strings.HasPrefix(m.Data, "data of o.") {
			t.Errorf("%s: got %+v, want a message of the stream", grant, m)
		}
	}
	// This grant seems to name one consumer of a stream "_". In the long form it matches every consumer of the account.
	hash := accountHash(b.s.Account.PublicKey())
	for i, tail := range []string{".>", ".*.*.>"} {
		name := fmt.Sprint("every", i)
		b.durable(name, "o.>")
		every := b.publisher("$JS.ACK._."+hash+tail, "$JS.API.CONSUMER.MSG.NEXT._."+hash)
		every.fires("A016", true)
		every.fires("A019", true)
		if m := every.ask("$JS.ACK._."+hash+".S."+name+".1.1.1.1.0", `+NXT {"batch":1}`); !strings.HasPrefix(m.Data, "data of o.") {
			t.Errorf("%s: got %+v, want a message of the stream", tail, m)
		}
	}
	b.durable("d", "o.>")
	own := b.publisher("$JS.ACK.S.d.>", "$JS.API.CONSUMER.MSG.NEXT.S.d")
	own.fires("A019", false)
	own.refused("$JS.ACK.S.c.1.1.1.1.0")
	if m := own.ask("$JS.API.CONSUMER.MSG.NEXT.S.d", `{"batch":1}`); m.Data != "data of o.a" {
		t.Errorf("own pull: got %+v", m)
	}
}

// accountHash reimplements nats-server's getHash, which gives the account token of a long acknowledgement subject.
func accountHash(name string) string {
	const digits = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
	sum := sha256.Sum256([]byte(name))
	out := make([]byte, 8)
	for i := range out {
		out[i] = digits[int(sum[i])%len(digits)]
	}
	return string(out)
}

func TestPushConsumerRefusesNext(t *testing.T) {
	t.Parallel()
	b := newPowerBench(t)
	if _, err := b.js.CreatePushConsumer(t.Context(), "S", jetstream.ConsumerConfig{Durable: "p", DeliverSubject: "elsewhere",
		AckPolicy: jetstream.AckExplicitPolicy}); err != nil {
		t.Fatal(err)
	}
	if m := b.publisher("$JS.ACK.S.p.>").ask("$JS.ACK.S.p.1.1.1.1.0", `+NXT {"batch":1}`); strings.HasPrefix(m.Data, "data of") {
		t.Errorf("got %+v, want no message: the hint of A019 says that a push consumer gives none", m)
	}
}

func TestWholeStreamReadIsReal(t *testing.T) {
	t.Parallel()
	b := newPowerBench(t)
	h := b.publisher("$JS.API.DIRECT.GET.S", "$JS.API.STREAM.MSG.GET.S")
	h.fires("A017", true)
	for seq, want := range map[int]string{1: "data of o.a", 2: "data of o.b"} {
		if m := h.ask("$JS.API.DIRECT.GET.S", fmt.Sprintf(`{"seq":%d}`, seq)); m.Data != want {
			t.Errorf("direct get of %d: got %+v, want %q", seq, m, want)
		}
		if m := h.ask("$JS.API.STREAM.MSG.GET.S", fmt.Sprintf(`{"seq":%d}`, seq)); strings.Contains(m.Data, `"error"`) {
			t.Errorf("message get of %d: got %s", seq, m.Data)
		}
	}
	star := b.publisher("$JS.API.DIRECT.GET.S.>")
	star.fires("A017", true)
	if m := star.ask("$JS.API.DIRECT.GET.S.>", ""); m.Data != "data of o.b" {
		t.Errorf("key >: got %+v, want the last message of all", m)
	}
	own := b.publisher("$JS.API.DIRECT.GET.S.o.a")
	own.fires("A017", false)
	own.refused("$JS.API.DIRECT.GET.S")
	own.refused("$JS.API.DIRECT.GET.S.o.b")
	if m := own.ask("$JS.API.DIRECT.GET.S.o.a", ""); m.Data != "data of o.a" {
		t.Errorf("own subject: got %+v", m)
	}
}

func TestMetadataAndManagementAreReal(t *testing.T) {
	t.Parallel()
	b := newPowerBench(t)
	h := b.publisher("$JS.API.STREAM.INFO.S")
	h.fires("A018", true)
	if m := h.ask("$JS.API.STREAM.INFO.S", `{"subjects_filter":">"}`); !strings.Contains(m.Data, `"o.b":1`) {
		t.Errorf("info: got %s, want every subject", m.Data)
	}
	own := b.publisher("$JS.API.DIRECT.GET.S.o.a")
	own.fires("A018", false)
	own.fires("A021", false)
	own.refused("$JS.API.STREAM.INFO.S")
	own.refused("$JS.API.STREAM.PURGE.S")
	purger := b.publisher("$JS.API.STREAM.PURGE.S")
	purger.fires("A021", true)
	if m := purger.ask("$JS.API.STREAM.PURGE.S", `{"filter":"o.b"}`); !strings.Contains(m.Data, `"purged":1`) {
		t.Errorf("purge: got %s, want the message of another gone", m.Data)
	}
	if m := own.ask("$JS.API.DIRECT.GET.S.o.a", ""); m.Data != "data of o.a" {
		t.Errorf("own subject: got %+v", m)
	}
}

// A wildcard in a request returns what a deny of the literal subject withholds.
func TestDenyBelowTheAPIIsWalkedAround(t *testing.T) {
	t.Parallel()
	b := newPowerBench(t)
	for _, tt := range []struct{ code, grant, deny, subject, body, want string }{
		{"A017", "DIRECT.GET.S.o.>", "DIRECT.GET.S.o.b", "DIRECT.GET.S.o.>", "", "data of o.b"},
		{"A014", "CONSUMER.CREATE.S.me.o.>", "CONSUMER.CREATE.S.me.o.b", "CONSUMER.CREATE.S.me.o.>",
			`{"stream_name":"S","config":{"name":"me","filter_subject":"o.>"}}`, `"num_pending":2`},
		{"A014", "CONSUMER.CREATE.S.me2.>", "CONSUMER.CREATE.S.me2.*", "CONSUMER.CREATE.S.me2.*.>",
			`{"stream_name":"S","config":{"name":"me2","filter_subject":"*.>"}}`, `"num_pending":2`},
	} {
		h := b.publisher("$JS.API." + tt.grant)
		h.perms.Pub.Deny = jwt.StringList{"$JS.API." + tt.deny}
		h.raw = b.s.Raw(t, b.s.User(t, h.perms))
		h.raw.Do(natstest.SubOp(strings.TrimSuffix(h.inbox, "r")+">", "", "1"))
		h.fires(tt.code, true)
		h.refused(strings.Replace("$JS.API."+tt.deny, "*", "o", 1))
		if m := h.ask("$JS.API."+tt.subject, tt.body); !strings.Contains(m.Data, tt.want) {
			t.Errorf("%s: got %+v, want %s", tt.subject, m, tt.want)
		}
	}
}

// A subscriber of the API sees the inboxes of requesters. Advisories show the answers too.
func TestRequestsAreOverheard(t *testing.T) {
	t.Parallel()
	b := newPowerBench(t)
	b.durable("c", "o.>")
	next, info := "$JS.API.CONSUMER.MSG.NEXT.S.c", "$JS.API.STREAM.INFO.S"
	ear := b.publisher("elsewhere")
	ear.perms.Sub.Allow = append(ear.perms.Sub.Allow, next, "$JS.EVENT.ADVISORY.API")
	ear.raw = b.s.Raw(t, b.s.User(t, ear.perms))
	ear.fires("A018", true)
	ear.raw.Do(natstest.SubOp(next, "", "1"), natstest.SubOp("$JS.EVENT.ADVISORY.API", "", "2"))
	asker := b.publisher(next, info)
	asker.ask(next, `{"batch":1}`)
	if got := ear.raw.Await().Msgs; len(got) != 1 || got[0].ReplyTo != asker.inbox {
		t.Errorf("got %+v, want the request with its inbox", got)
	}
	asker.ask(info, "")
	if got := ear.raw.Await().Msgs; len(got) != 1 || !strings.Contains(got[0].Data, "stream_info_response") {
		t.Errorf("got %+v, want the answer of another", got)
	}
	b.publisher("elsewhere").fires("A018", false)
}

// API advisories contain the bodies of other users' requests.
func TestAdvisoriesTellRequests(t *testing.T) {
	t.Parallel()
	b := newPowerBench(t)
	h := b.subscriber("$JS.EVENT.ADVISORY.>")
	h.fires("A028", true)
	b.durable("secret", "o.a")
	for heard := false; !heard; {
		for _, m := range h.raw.Await().Msgs {
			heard = heard || m.Subject == "$JS.EVENT.ADVISORY.API" && strings.Contains(m.Data, "secret")
		}
	}
	own := b.subscriber("$JS.EVENT.ADVISORY.CONSUMER.DELETED.S.mine")
	own.fires("A028", false)
	own.deaf("$JS.EVENT.ADVISORY.API")
	b.durable("mine", "o.a")
	if err := b.js.DeleteConsumer(t.Context(), "S", "mine"); err != nil {
		t.Fatal(err)
	}
	if m := own.raw.Await().Msgs[0]; !strings.Contains(m.Subject, "DELETED.S.mine") {
		t.Errorf("its own advisory: got %+v", m)
	}
}

// A deny of the pulls from one consumer holds only together with a deny of its acknowledgements.
func TestAckOfADeniedConsumer(t *testing.T) {
	t.Parallel()
	const next = "$JS.API.CONSUMER.MSG.NEXT.S."
	b := newPowerBench(t)
	long := "$JS.ACK._." + accountHash(b.s.Account.PublicKey()) + ".S."
	for i, tc := range []struct {
		allow, deny, sent string // C stands for the consumer
		pulls             bool
	}{
		{"$JS.ACK.S.>", "$JS.ACK.S.C.>", "$JS.ACK.S.", false},
		{"$JS.ACK.S.>", "$JS.ACK.S.other.>", "$JS.ACK.S.", true},
		{"$JS.ACK.S.>", "$JS.ACK.S.C.2.>", "$JS.ACK.S.", true},
		{"$JS.ACK.*.*.S.>", "$JS.ACK.S.C.>", long, true},
		{"$JS.ACK.*.*.*.>", "$JS.ACK.S.C.>", long, true},
	} {
		name := fmt.Sprint("c", i)
		b.durable(name, "o.>")
		deny := strings.Replace(tc.deny, ".C.", "."+name+".", 1)
		h := b.publisherWith(jwt.Permission{Allow: []string{tc.allow, "$JS.API.CONSUMER.MSG.NEXT.>"}, Deny: []string{deny, next + name}})
		h.fires("A019", tc.pulls)
		ack := tc.sent + name + ".1.1.1.1.0"
		if !tc.pulls {
			h.refused(ack)
			continue
		}
		m := h.ask(ack, `+NXT {"batch":1}`)
		if !strings.HasPrefix(m.Data, "data of o.") {
			t.Errorf("%s without %s: got %+v, want a message of the stream", tc.allow, deny, m)
		}
	}
}
