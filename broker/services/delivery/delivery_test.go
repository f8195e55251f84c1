//go:build integration

package delivery_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services"
	"github.com/cotalctl/cotalctl/broker/services/delivery"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/backlog"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

var ok = cotaltest.OK

// world has a sender, the live channel team.live, and the service's own logins for inspecting the stores.
type world struct {
	*cotaltest.Space
	t                *testing.T
	alice            *cotal.Conn
	space, authority *nats.Conn
	inspector        *nats.Conn
}

func newWorld(t *testing.T, servers int) *world {
	w := &world{Space: cotaltest.New(t, cotaltest.Options{Servers: servers}), t: t}
	own := map[string]any{"instance": strings.Repeat("a", 26), "epoch": "1"}
	w.alice, w.space, w.authority = w.Agent("alice", map[string]any{"allowPublish": []any{"team.>"}}), w.Dial("delivery", "space", own), w.Dial("delivery", "authority", own)
	w.inspector = w.Dial("inspector", "space", nil)
	cotaltest.Must(store.Bucket(w.Dial("channel-writer", "space", nil), "cotal_channels_main").Append(t.Context(), "team.live", []byte(`{"deliveryClass":"live"}`), nil))(t)
	return w
}

// member is a present agent. Its durables are read raw, so duplicates show.
type member struct {
	cotaltest.Caller
	queue *backlog.Queue
}

func (w *world) member(name, reads string) member {
	c := w.Agent(name, map[string]any{"allowSubscribe": []any{reads}})
	ok(w.t, c.SetStatus(w.t.Context(), cotal.Idle, ""))
	caller := w.Caller(c.Self())
	return member{caller, backlog.NewQueue(caller.Conn, cotaltest.Name, c.Self(), &ep.ACL{}, ep.OfDirect)}
}

func (w *world) send(channel, text string, mentions ...string) {
	w.t.Helper()
	ok(w.t, w.alice.Send(w.t.Context(), cotal.Channel(channel), text, cotal.Mention(mentions...)))
}

func (w *world) frontier() uint64 {
	return cotaltest.Must(backlog.Frontier(w.t.Context(), w.space, cotaltest.Name))(w.t)
}

// settle waits until both durables of the service have nothing left, up to the last message of CHAT. It does not trust num_pending, which
// the server raises a moment after it has stored a message.
func (w *world) settle() {
	w.t.Helper()
	for _, d := range []store.Durable{{Conn: w.space, Stream: "CHAT_main", Name: "fanout"}, {Conn: w.space, Stream: "INBOX_main", Name: "reader"}} {
		var stream nats.StreamInfo
		ok(w.t, store.Request(w.t.Context(), w.inspector, &nats.Msg{Subject: "$JS.API.STREAM.INFO." + d.Stream}, &stream))
		cotaltest.Await(w.t, d.Name+" to be idle", func() bool {
			info := cotaltest.Must(d.Info(w.t.Context()))(w.t)
			return info.NumPending == 0 && info.NumAckPending == 0 && info.Delivered.Stream >= stream.State.LastSeq
		})
	}
}

// copies reads a member's copies up to the one with the text "end".
func (w *world) copies(m member) (texts []string) {
	w.t.Helper()
	for {
		items := cotaltest.Must(m.queue.Read(w.t.Context(), ep.Query{Max: 1}, time.Now().Add(40*time.Second)))(w.t)
		if len(items) == 0 {
			w.t.Fatalf("%s has only %q", m.Self.ID, texts)
		}
		cotaltest.Must(m.queue.Read(w.t.Context(), ep.Query{Ack: []string{items[0].Receipt}}, time.Now()))(w.t)
		text := cotaltest.Must(wire.Receive(items[0].Subject, items[0].Data))(w.t).Message.Parts[0].Text
		if text == "end" {
			return texts
		}
		texts = append(texts, text)
	}
}

func TestDelivery(t *testing.T) {
	t.Parallel()
	w, ctx := newWorld(t, 1), t.Context()
	bob, carol, outsider := w.member("bob", "team.>"), w.member("carol", "team.>"), w.member("eve", "team.end")
	want := func(m member, texts ...string) {
		t.Helper()
		w.settle()
		ok(t, m.Ask(ctx, ep.JoinCommand, ep.ChannelArgs{Channel: "team.end"}, nil))
		w.send("team.end", "end")
		if diff := cmp.Diff(texts, w.copies(m)); diff != "" {
			t.Errorf("%s: %s", m.Self.Principal().Actor, diff)
		}
		ok(t, m.Ask(ctx, ep.LeaveCommand, ep.ChannelArgs{Channel: "team.end"}, nil))
	}
	join := func(m member, channel string, cursor uint64) (granted ep.Membership) {
		ok(t, m.Ask(ctx, ep.JoinCommand, ep.ChannelArgs{Channel: channel, Cursor: &cursor}, &granted))
		return granted
	}
	stop := w.Services(delivery.Start)

	// A join's cursor is clamped between the fan-out and the end of the channel, and a second join keeps the first cursor.
	w.send("team.a", "before")
	w.settle()
	first := join(bob, "team.a", 0)
	w.send("team.a", "member")
	if got := fmt.Sprint(first.JoinCursor, join(bob, "team.a", 2).JoinCursor, join(carol, "team.a", 99).JoinCursor); got != "1 1 2" {
		t.Errorf("cursors: got %s, want 1 1 2", got)
	}
	for channel, code := range map[string]ep.Code{"team.a": ep.PermissionDenied, "team.*": ep.PermissionDenied, "a b": ep.BadRequest} {
		if err := outsider.Ask(ctx, ep.JoinCommand, ep.ChannelArgs{Channel: channel}, nil); ep.CodeOf(err) != code {
			t.Errorf("join %s: got %v, want %s", channel, err, code)
		}
	}
	w.send("team.live", "mention", "bob", "eve")
	w.send("team.b", "mention on a durable channel", "bob")

	// The fan-out terminates invalid messages, and writes no copy that the reader would have to refuse.
	odd := w.Dial("operator", "space", map[string]any{"owner": "local", "actor": "odd", "allowPublish": []any{"team.a"}})
	for _, body := range []string{"{", `{"id":"1","from":{"id":"local.other"}}`} {
		cotaltest.Must(odd.RequestWithContext(ctx, "cotal.main.chat.local.odd.team.a", []byte(body)))(t)
	}
	w.settle()
	reader := store.Durable{Conn: w.space, Stream: "INBOX_main", Name: "reader"}
	var written uint64
	cotaltest.Await(t, "bob's copies", func() bool { written = cotaltest.Must(reader.Info(ctx))(t).Delivered.Stream; return written >= 2 })
	if written != 2 {
		t.Errorf("INBOX has had %d copies, want only bob's 2", written)
	}
	want(bob, "member", "mention")
	want(outsider)

	// The reader authorizes every entry of INBOX again, including those that the fan-out wrote before the ACL changed.
	stop()
	acls, inbox := store.Bucket(w.Dial("provisioner", "authority", nil), "cotal_acl_main"), store.Stream(w.space, "INBOX_main")
	entry := func(m member, channel, seq, mention, text string) {
		cotaltest.Must(inbox.Append(ctx, "cotal.main.dinbox."+m.Self.Tokens(), fmt.Appendf(nil, `{"from":{"id":%q},"parts":[{"kind":"text","text":%q}]}`, w.alice.Self().ID, text),
			nats.Header{ep.CopySubject: {"cotal.main.chat." + w.alice.Self().ID + "." + channel}, ep.CopySeq: {seq}, ep.CopyMention: {mention}}))(t)
	}
	entry(bob, "team.a", "1", "", "before the join")
	entry(bob, "team.end", "900", "", "after the leave")
	entry(bob, "team.b", "901", "", "never a member")
	entry(bob, "team.a", "no number", "", "invalid")
	entry(bob, "team.a", "902", "", "allowed")
	entry(outsider, "team.live", "903", "1", "a mention outside the ACL")
	entry(carol, "team.a", "904", "", "dropped from the ACL")
	cotaltest.Must(acls.Append(ctx, carol.Self.Dash(), []byte(`{"allowSubscribe":["team.end","team.live"]}`), nil))(t)
	w.Services(delivery.Start)
	want(bob, "allowed")
	want(outsider)
	want(carol)

	// The service has cached bob's ACL row by now, and must notice the change.
	cotaltest.Must(acls.Append(ctx, bob.Self.Dash(), []byte(`{"allowSubscribe":["team.end"]}`), nil))(t)
	w.send("team.a", "dropped since")
	want(bob)

	// A mention of a name that two peers share reaches neither.
	twin := fmt.Appendf(nil, `{"card":{"id":%q,"name":"Carol","kind":"agent","protocolVersion":"0.4"},"status":"idle","lifecycleUid":%q,"ts":1}`,
		"u_"+strings.Repeat("a", 26)+".twin", strings.Repeat("a", 26))
	w.send("team.live", "unique", "carol")
	w.settle()
	presence := store.Bucket(w.Dial("operator", "space", map[string]any{"owner": "u_" + strings.Repeat("a", 26), "actor": "twin"}), "cotal_presence_main")
	cotaltest.Must(presence.Append(ctx, "u_"+strings.Repeat("a", 26)+".twin", twin, nil))(t)
	w.send("team.live", "ambiguous", "carol")
	want(carol, "unique")

	if lease := cotaltest.Must(store.Bucket(bob.Conn, "cotal_delivery_main").Get(ctx, "lease"))(t); !strings.Contains(string(lease.Data), `"epoch":1`) {
		t.Errorf("the lease that an agent sees: %q", lease.Data)
	}

	// This waits for the periodic sweep.
	rows := duty.Members(w.authority, cotaltest.Name)
	cotaltest.Must(acls.Append(ctx, bob.Self.Dash(), nil, nats.Header{"KV-Operation": {"DEL"}}))(t)
	cotaltest.Await(t, "only the row of the ended lifecycle to go", func() bool {
		left := cotaltest.Must(rows.Rows(ctx))(t)
		return len(left) == 2 && left[bob.Self.Dash()].Revision == 0
	})
}

func TestEditedDurable(t *testing.T) {
	t.Parallel()
	s := cotaltest.New(t, cotaltest.Options{})
	edit := &nats.Msg{Subject: "$JS.API.CONSUMER.CREATE.CHAT_main.fanout.cotal.main.chat.>", Data: []byte(`{"stream_name":"CHAT_main","config":` +
		`{"durable_name":"fanout","filter_subject":"cotal.main.chat.>","ack_policy":"explicit","max_deliver":1}}`)}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	ok(t, store.Request(ctx, s.Dial("provisioner", "space", nil), edit, nil))
	if _, err := services.Start(ctx, s.Env(), delivery.Start); !errors.Is(err, store.ErrEdited) || !strings.Contains(err.Error(), "fanout") {
		t.Errorf("got %v", err)
	}
}

// TestOverrunIsReported sends more than a channel keeps of one sender, while the services are down.
func TestOverrunIsReported(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1)
	for _, c := range []struct{ sent, lost int }{{3, 0}, {1005, 5}} {
		for range c.sent {
			w.send("team.live", "text")
		}
		var log strings.Builder
		env := w.Env()
		env.Log = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
		stop := w.ServicesIn(env, delivery.Start)
		w.settle()
		stop()
		cotaltest.Await(t, "the last pull to end", func() bool { // it would count the next message as delivered
			return cotaltest.Must((&store.Durable{Conn: w.space, Stream: "CHAT_main", Name: "fanout"}).Info(t.Context()))(t).NumWaiting == 0
		})
		if got := log.String(); c.lost == 0 && strings.Contains(got, "dropped") || c.lost > 0 && !strings.Contains(got, fmt.Sprintf("messages=%d\n", c.lost)) {
			t.Errorf("after %d messages, got the log %q, want %d lost", c.sent, got, c.lost)
		}
	}
}
