package brokerfacts_test

import (
	"errors"
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestStreamCreateReachesOtherSubjects(t *testing.T) {
	t.Parallel()
	b := start(t)
	b.stream(jetstream.StreamConfig{Name: "other"})
	b.put("other.a")
	listener := b.Raw(t, b.User(t, jwt.Permissions{}))
	listener.Do(natstest.SubOp("copy.core", "", "1"))
	b.do(api+"STREAM.CREATE.S",
		`{"name":"S","storage":"memory","subjects":["core"],"sources":[{"name":"other"}],"republish":{"src":"core","dest":"copy.core"}}`)
	b.put("core")
	s := natstest.Must(b.js.Stream(t.Context(), "S"))(t)
	equal(t, "captured", "data of core", string(b.stored(s, "core").Data))
	equal(t, "sourced", "data of other.a", string(b.stored(s, "other.a").Data))
	equal(t, "republished", "data of core", listener.Await().Msgs[0].Data)
}

func TestConsumersHaveNoOwner(t *testing.T) {
	t.Parallel()
	b := start(t)
	s := b.stream(jetstream.StreamConfig{Name: "S"})
	c := natstest.Must(s.CreateConsumer(t.Context(), jetstream.ConsumerConfig{Durable: "theirs", FilterSubject: "S.private"}))(t)
	contains(t, "LIST", "S.private", b.do(api+"CONSUMER.LIST.S", "").Text)
	contains(t, "NAMES", `"consumers":["theirs"]`, b.do(api+"CONSUMER.NAMES.S", "").Text)
	b.do(api+"CONSUMER.RESET.S.theirs", "")
	b.do(api+"CONSUMER.PAUSE.S.theirs", `{"pause_until":"2200-01-01T00:00:00Z"}`)
	equal(t, "paused", true, natstest.Must(c.Info(t.Context()))(t).Paused)
	b.do(api+"CONSUMER.DELETE.S.theirs", "")
	equal(t, "consumers left", 0, natstest.Must(s.Info(t.Context()))(t).State.Consumers)
}

// redirect publishes with a reply subject, as a user who may publish the subject but not the reply subject.
func (b *broker) redirect(subject, reply, body string) {
	b.t.Helper()
	r := b.Raw(b.t, b.User(b.t, publishes(subject)))
	equal(b.t, "publish to "+reply, false, admitted(r, natstest.PubOp(reply, "", "")))
	equal(b.t, "publish to "+subject, true, admitted(r, natstest.PubOp(subject, reply, body)))
}

func TestRedirectedAckReplacesValue(t *testing.T) {
	t.Parallel()
	b := start(t)
	b.stream(jetstream.StreamConfig{Name: "in"})
	cfg := jetstream.KeyValueConfig{Bucket: "b", Storage: jetstream.MemoryStorage}
	same := natstest.Must(b.js.CreateKeyValue(t.Context(), cfg))(t)
	apart := natstest.Must(inAccount(t, b.Server, b.NewAccount(t, "OTHER")).js.CreateKeyValue(t.Context(), cfg))(t)
	natstest.Must(same.PutString(t.Context(), "k", "value"))(t)
	natstest.Must(apart.PutString(t.Context(), "k", "value"))(t)
	value := func(kv jetstream.KeyValue) string { return string(natstest.Must(kv.Get(t.Context(), "k"))(t).Value()) }

	b.redirect("in.a", "$KV.b.k", "")
	natstest.Await(t, func() string {
		if value(same) == "value" {
			return "a new value"
		}
		return ""
	})
	contains(t, "same account", `"stream":"in"`, value(same))
	equal(t, "other account", "value", value(apart))
}

func TestRedirectedAPIRepliesAreStored(t *testing.T) {
	t.Parallel()
	b := start(t)
	in, out := b.stream(jetstream.StreamConfig{Name: "in", AllowDirect: true}), b.stream(jetstream.StreamConfig{Name: "out"})
	b.put("in.a", "Own-Header: kept")
	natstest.Must(in.CreateConsumer(t.Context(), jetstream.ConsumerConfig{Durable: "c"}))(t)
	for _, tt := range []struct{ request, body, reply, storedAs, data, header string }{
		{"STREAM.INFO.in", "", "out.info", "out.info", "stream_info_response", ""},
		{"STREAM.MSG.GET.in", `{"seq":1}`, "out.get", "out.get", "stream_msg_get_response", ""},
		{"DIRECT.GET.in", `{"seq":1}`, "out.seq", "out.seq", "data of in.a", "kept"},
		{"DIRECT.GET.in.in.a", "", "out.last", "out.last", "data of in.a", "kept"},
		{"DIRECT.GET.in.in.none", "", "out.404", "out.404", "", ""},
		{"CONSUMER.MSG.NEXT.in.c", "", "out.next", "in.a", "data of in.a", "kept"},
		{"CONSUMER.MSG.NEXT.in.c", `{"batch":1,"no_wait":true}`, "out.status", "out.status", "", ""},
	} {
		b.redirect(api+tt.request, tt.reply, tt.body)
		m := b.stored(out, tt.storedAs)
		contains(t, tt.reply, tt.data, string(m.Data))
		equal(t, tt.reply+" is empty", tt.data == "", len(m.Data) == 0)
		equal(t, tt.reply+" header", tt.header, m.Header.Get("Own-Header"))
	}
}

func TestNoAckSendsNoReply(t *testing.T) {
	t.Parallel()
	for noAck, want := range map[bool]map[string]uint64{false: {"out.ack": 1, "out.end": 1}, true: {"out.end": 1}} {
		b := start(t)
		in := b.stream(jetstream.StreamConfig{Name: "in", NoAck: noAck, AllowDirect: true})
		out := b.stream(jetstream.StreamConfig{Name: "out"})
		b.redirect("in.a", "out.ack", "x")
		// A stream stores and replies in order, so an acknowledgement would arrive before a read of the next message.
		b.redirect("in.b", "nowhere", "x")
		b.stored(in, "in.b")
		b.redirect(api+"DIRECT.GET.in.in.b", "out.end", "")
		b.stored(out, "out.end")
		equal(t, "stored replies", want, b.subjects(out))
	}
}

func TestWriteOnceProtectsOnlyUsedSubjects(t *testing.T) {
	t.Parallel()
	b := start(t)
	b.stream(jetstream.StreamConfig{Name: "in"})
	out := b.stream(jetstream.StreamConfig{Name: "out", MaxMsgsPerSubject: 1, Discard: jetstream.DiscardNew, DiscardNewPerSubject: true})
	b.put("out.used")
	b.redirect("in.a", "out.used", "")
	b.redirect("in.a", "out.free", "")
	contains(t, "free subject", `"stream":"in"`, string(b.stored(out, "out.free").Data))
	equal(t, "used subject", "data of out.used", string(b.stored(out, "out.used").Data))
}

func TestDirectGetDropsHeaders(t *testing.T) {
	t.Parallel()
	b := start(t)
	b.stream(jetstream.StreamConfig{Name: "in", AllowDirect: true})
	out := b.stream(jetstream.StreamConfig{Name: "out"})
	b.put("in.a", "Own-Header: kept")
	for _, tt := range []struct {
		request, body, reply string
		bare                 bool
	}{
		{"DIRECT.GET.in", `{"seq":1}`, "out.control", false},
		{"DIRECT.GET.in", `{"seq":1,"no_hdr":true}`, "out.seq", true},
		{"DIRECT.GET.in", `{"last_by_subj":"in.a","no_hdr":true}`, "out.last", true},
		{"DIRECT.GET.in.in.a", `{"no_hdr":true}`, "out.subject", true},
		{"DIRECT.GET.in", `{"multi_last":["in.a"],"no_hdr":true}`, "out.multi", false},
	} {
		listener := b.Connect(t, b.User(t, jwt.Permissions{}))
		sub := natstest.Must(listener.SubscribeSync(tt.reply))(t)
		natstest.OK(t, listener.FlushTimeout(patience))
		b.redirect(api+tt.request, tt.reply, tt.body)
		m := natstest.Must(sub.NextMsg(patience))(t)
		equal(t, tt.reply, "data of in.a", string(m.Data))
		equal(t, tt.reply+" has no header", tt.bare, m.Header == nil)
		equal(t, tt.reply+" is stored without a header", tt.bare, len(b.stored(out, tt.reply).Header) == 0)
	}
	b.redirect(api+"STREAM.MSG.GET.in", "out.get", `{"seq":1,"no_hdr":true}`)
	contains(t, "message get", `"type":"io.nats.jetstream.api.v1.stream_msg_get_response"`, string(b.stored(out, "out.get").Data))

	b.stream(jetstream.StreamConfig{Name: "closed"})
	b.put("closed.a")
	_, err := b.Connect(t, b.User(t, jwt.Permissions{})).Request(api+"DIRECT.GET.closed", []byte(`{"seq":1,"no_hdr":true}`), patience)
	equal(t, "without allow_direct nothing answers", true, errors.Is(err, nats.ErrNoResponders))
}
