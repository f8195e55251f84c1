package record

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

const id = "Zq4Lx0T9bKp2WmN7cRv1Ye"

func TestFold(t *testing.T) {
	for subject, want := range map[string]string{
		"a.7f3a1c52-9b1e-4c0a-8d5e-0123456789ab.b":                  "a.*.b",
		"a.01ARZ3NDEKTSV4RRFFQ69G5FAV.2026-01-31.12":                "a.*.*.*",
		"a.0123456789abcdef." + id:                                  "a.*.*",
		"a.v2.CustomerAddressChanged.OrderShipmentCreatedV2.decade": "",
		"12.a":                               "",
		"kept.42.43":                         "kept.42.*",
		"$KV.2026.7":                         "$KV.2026.*",
		"$JS.hub.API.$KV.2026.7":             "$JS.hub.API.$KV.2026.*",
		"$JS.API.STREAM.MSG.GET.2026":        "",
		"$JS.API.CONSUMER.CREATE.2026.1.a.7": "$JS.API.CONSUMER.CREATE.2026.1.a.*",
		"$JS.API.CONSUMER.MSG.NEXT.S." + id + "_2": "$JS.API.CONSUMER.MSG.NEXT.S.*",
		"$JS.ACK.S.c.1.2.3.4.5":                    "$JS.ACK.S.c.>",
		"$JS.ACK._.hash.S.c.1.2.3.4.5":             "$JS.ACK.S.c.>",
		"$JS.FC.S.c.abcd":                          "$JS.FC.S.c.>",
		"$JS.API.CONSUMER":                         "",
		"_INBOX_web.alice." + id + ".x":            "_INBOX_web.alice.>",
	} {
		if want == "" {
			want = subject
		}
		r := New(Options{Keep: []string{"42"}})
		r.Connect(Client{}).Pub(subject, "", nil)
		if op := r.Seen().Programs[0].Operations[0]; op.Subject != want || op.Example != subject {
			t.Errorf("%s: got %+v, want %s", subject, op, want)
		}
	}
}

func TestAnswers(t *testing.T) {
	for _, tc := range []struct {
		m    Message
		want Answer
	}{
		{Message{Status: 503}, Nobody},
		{Message{}, Answered},
		{Message{Head: []byte(`{"stream":"S","seq":1}`)}, Ack},
		{Message{Head: []byte(`{"error":{"code":400,"err_code":10071},"stream":"S","seq":0}`)}, Ack},
		{Message{Head: []byte(`{"stream":"a video"}`)}, Answered},
		{Message{Head: []byte(`{`), Cut: true}, Unknown},
	} {
		r := New(Options{})
		c := r.Connect(Client{})
		tc.m.Subject = "_INBOX.x"
		c.Pub("a", tc.m.Subject, nil)
		c.Msg(tc.m)
		if got := r.Seen().Programs[0].Operations[0].Answer; got != tc.want {
			t.Errorf("%s: got %d, want %d", tc.m.Head, got, tc.want)
		}
	}
}

func TestEvents(t *testing.T) {
	for name, tc := range map[string]struct {
		feed func(c *Conn)
		want []Operation
	}{
		"a custom inbox is recognised by its use": {func(c *Conn) {
			c.Sub("me."+id+".*", "", "1")
			c.Pub("a", "me."+id+".1", []byte("secret"))
		}, []Operation{{Kind: Publish, Subject: "a", Request: true, Inbox: "me"}, {Kind: Inbox, Subject: "me.>", Inbox: "me"}}},
		"the last message of a subscription is served": {func(c *Conn) {
			c.Sub("a.*", "q", "1")
			c.Unsub("1", 1)
			c.Msg(Message{Subject: "a.b", SID: "1", Reply: "fixed"})
			c.Pub("fixed", "", nil)
		}, []Operation{{Kind: Reply, Subject: "fixed", Served: Subscription{"a.*", "q"}},
			{Kind: Subscribe, Subject: "a.*", Queue: "q", Heard: true}}},
		"violations with and without an operation": {func(c *Conn) {
			c.Pub("a", "r", nil)
			c.Violation(Publish, "a", "")
			c.Violation(Subscribe, "b", "")
		}, []Operation{{Kind: Publish, Subject: "a", Request: true, Refused: 1}, {Kind: Subscribe, Subject: "b", Refused: 1}}},
		"ephemeral consumers are one": {func(c *Conn) {
			for _, name := range []string{"x", "y"} {
				c.Pub("$JS.API.CONSUMER.CREATE.S."+name, "", []byte(`{"config":{"description":"secret","deliver_subject":"_INBOX.`+name+`"}}`))
			}
		}, []Operation{{Kind: Publish, Subject: "$JS.API.CONSUMER.CREATE.S.*", Varied: TokenBit(5), Body: `{"config":{"deliver_subject":"_INBOX.>"}}`}}},
		"the server names a consumer": {func(c *Conn) {
			c.Pub("$JS.API.CONSUMER.CREATE.S", "r", nil)
			c.Msg(Message{Subject: "r", Head: []byte(`{"type":"io.nats.jetstream.x","stream_name":"S","name":"abc",`)})
			c.Pub("$JS.FC.S.abc.x", "", nil)
		}, []Operation{{Kind: Publish, Subject: "$JS.API.CONSUMER.CREATE.S", Request: true, Answer: Answered},
			{Kind: Publish, Subject: "$JS.FC.S.*.>"}}},
	} {
		r := New(Options{})
		tc.feed(r.Connect(Client{}))
		if d := cmp.Diff(tc.want, r.Seen().Programs[0].Operations, cmpopts.IgnoreFields(Operation{}, "Example", "Count", "Folds")); d != "" {
			t.Errorf("%s (-want +got):\n%s", name, d)
		}
	}
}

func TestPrograms(t *testing.T) {
	for program, want := range map[string]int{"": 3, "all": 1} {
		r := New(Options{Program: program})
		for _, c := range []Client{{Name: "a"}, {Name: "a", Lang: "go"}, {Name: "b"}, {Name: "a", User: "u"}} {
			r.Connect(c)
		}
		if got := r.Seen().Programs; len(got) != want {
			t.Errorf("got %+v, want %d programs", got, want)
		}
	}
}

func TestBounded(t *testing.T) {
	const n = 10_000
	observed, long := 0, strings.Repeat("x", 4000)
	r := New(Options{Observe: func(Event) { observed++ }})
	c := r.Connect(Client{})
	for i := range n {
		c.Pub(fmt.Sprint("a.word", i), fmt.Sprint("_INBOX.", long, i), nil)
		c.Sub(fmt.Sprint("_INBOX.", i), "", fmt.Sprint(i))
	}
	c.Close()
	_, operations := r.Seen().Totals()
	pending := len(r.pending.young) + len(r.pending.old)
	if operations != maxWords+2 || pending >= n || r.subscribed != 0 || r.partial != nil {
		t.Errorf("%d operations, %d pending, %d bytes of subscriptions, partial %q", operations, pending, r.subscribed, r.partial)
	}
	for i := range n {
		c.Pub(fmt.Sprint(long, i), "", nil)
	}
	if _, operations = r.Seen().Totals(); operations >= n || len(r.partial) != 1 || observed != 3*n {
		t.Errorf("a full record: %d operations, partial %q, %d observed", operations, r.partial, observed)
	}
}

func TestSubjectsOfAStream(t *testing.T) {
	const info = `{"type":"io.nats.jetstream.api.v1.stream_info_response","total":0,"offset":0,"limit":0,"config":{"name":"S",`
	for rest, want := range map[string][]string{
		`"subjects":["a.b.\u003e","c"],"retention":"lim`: {"a.b.>", "c"},
		`"subjects":["a.b","cut`:                         nil,
		`"retention":"limits"}}`:                         nil,
	} {
		r := New(Options{})
		c := r.Connect(Client{})
		c.Pub("$JS.API.STREAM.INFO.S", "_INBOX.r", nil)
		c.Msg(Message{Subject: "_INBOX.r", Head: []byte(info + rest)})
		if diff := cmp.Diff(want, r.Seen().Programs[0].Operations[0].Stores); diff != "" {
			t.Errorf("%s (-want +got):\n%s", rest, diff)
		}
	}
}
