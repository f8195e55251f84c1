//go:build integration

package delivery_test

import (
	"context"
	"errors"
	"fmt"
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
	return newWorldWith(t, cotaltest.Options{Servers: servers})
}

func newWorldWith(t *testing.T, o cotaltest.Options) *world {
	w := &world{Space: cotaltest.New(t, o), t: t}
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

// member activates an agent that begins in a channel without posts.
func (w *world) member(name, reads string) member {
	return w.memberWith(name, map[string]any{"allowSubscribe": []any{reads, "lobby"}, "subscribe": []any{"lobby"}})
}

func (w *world) memberWith(name string, params map[string]any) member {
	c := w.Agent(name, params)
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

func (w *world) state(stream string) nats.StreamState {
	w.t.Helper()
	var info nats.StreamInfo
	ok(w.t, store.Request(w.t.Context(), w.inspector, &nats.Msg{Subject: "$JS.API.STREAM.INFO." + stream}, &info))
	return info.State
}

// settle waits until both durables of the service have nothing left, up to the last message of CHAT. It does not trust num_pending, which
// the server raises a moment after it has stored a message.
func (w *world) settle() {
	w.t.Helper()
	for _, d := range []store.Durable{{Conn: w.space, Stream: "CHAT_main", Name: "fanout"}, {Conn: w.space, Stream: "INBOX_main", Name: "reader"}} {
		last := w.state(d.Stream).LastSeq
		cotaltest.Await(w.t, d.Name+" to be idle", func() bool {
			info := cotaltest.Must(d.Info(w.t.Context()))(w.t)
			return info.NumPending == 0 && info.NumAckPending == 0 && info.Delivered.Stream >= last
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

	// The fan-out skips invalid messages, and writes no copy for an agent that may not read it.
	odd := w.Dial("operator", "space", map[string]any{"owner": "local", "actor": "odd", "allowPublish": []any{"team.a"}})
	for _, body := range []string{"{", `{"id":"1","from":{"id":"local.other"}}`} {
		cotaltest.Must(odd.RequestWithContext(ctx, "cotal.main.chat.local.odd.team.a", []byte(body)))(t)
	}
	w.settle()
	if written := w.state("DLV_main").LastSeq; written != 2 {
		t.Errorf("DLV has had %d copies, want only bob's 2", written)
	}
	want(bob, "member", "mention")
	want(outsider)

	// The reader delivers the copies that an earlier release has left in INBOX. It authorizes each again, because the ACL may have changed.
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
