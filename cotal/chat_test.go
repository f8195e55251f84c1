//go:build integration

package cotal_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/delivery"
	"github.com/cotalctl/cotalctl/broker/services/reads"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// TestChat runs every case for a reader with direct reads, and for one that has no JetStream right.
func TestChat(t *testing.T) {
	t.Parallel()
	s := cotaltest.New(t, cotaltest.Options{})
	s.Services(reads.Start, delivery.Start)
	for _, reads := range []string{"direct", "mediated"} {
		for i, c := range []struct {
			name string
			run  func(*room)
		}{
			{"each message once", chatOnce}, {"kinds", chatKinds}, {"away", chatAway}, {"answers", chatAnswers}, {"tasks", chatTasks},
			{"owner local", chatLocal}, {"discarded", chatDiscarded}, {"replayed once", chatReplayedOnce}, {"empty id", chatEmptyID},
			{"leave", chatLeave}, {"refusals", chatRefusals}, {"history", chatHistory}, {"replay", chatReplay}, {"mentions", chatMentions},
			{"roster", chatRoster}, {"largest", chatLargest}, {"junk", chatJunk}, {"slow reader", chatSlow}, {"successor", chatSuccessor},
			{"cut off", chatCutOff}, {"keep", chatKeep},
		} {
			t.Run(reads+"/"+c.name, func(t *testing.T) { c.run(newRoom(t, s, fmt.Sprint(reads, i), reads)) })
		}
	}
}

func chatOnce(r *room) {
	r.send(cotal.Channel(r.name), "before")
	bob := r.space.Connect(r.bob)
	r.member(r.bob, r.name+".far")
	r.join(bob, r.name)
	r.send(cotal.Channel(r.name), "one", "two")
	r.send(cotal.Channel(r.name+".far"), "last") // arrives only as a durable copy, after the copies of the others
	r.hear(bob, "^before", "one", "two", "last")
	bob.Close()
	r.send(cotal.Channel(r.name), "again") // only this arrives: the copies of the live messages were acknowledged
	r.hear(r.space.Connect(r.bob), "again")
}

// chatReplayedOnce has a message arrive both in the replay of a join and as a durable copy.
func chatReplayedOnce(r *room) {
	r.member(r.bob, r.name)
	r.member(r.bob, r.name+".far")
	r.send(cotal.Channel(r.name), "away")
	r.send(cotal.Channel(r.name+".far"), "last") // its copy arrives after that of the first
	bob := r.space.Connect(r.bob)
	r.join(bob, r.name)
	r.hear(bob, "^away", "last")
}

func chatKinds(r *room) {
	bob := r.space.Connect(r.bob)
	r.member(r.bob, r.name)
	admin, tap := r.space.Dial("admin", "space", nil), make(chan *nats.Msg, 8)
	for _, subject := range []string{"chat." + r.alice.Self().ID + ".>", "inst.*.*." + r.alice.Self().ID, "svc.*." + r.alice.Self().ID} {
		cotaltest.Must(admin.ChanSubscribe("cotal.main."+subject, tap))(r)
	}
	cotaltest.OK(r, errors.Join(admin.Flush(), admin.LastError()))
	for _, c := range []struct {
		to   cotal.Destination
		want string
	}{{cotal.Channel(r.name), "channel " + r.name}, {cotal.Peer(r.name + "b"), "dm " + bob.Self().ID}, {cotal.Role(r.name), "anycast " + r.name}} {
		id := cotaltest.Must(r.alice.Post(r.Context(), c.to, "hi", cotal.ReplyTo("q"), cotal.InContext("c"), cotal.Mention("Bob"),
			cotal.Parts(wire.Part{Kind: wire.PartData, Data: []byte(`{"a":1}`)})))(r)
		m := cotaltest.Must(r.next(bob))(r)
		if header := (<-tap).Header.Get(nats.MsgIdHdr); header != id {
			r.Errorf("the message id of JetStream, got %q, want %q", header, id)
		}
		got := fmt.Sprintf("%s %s %s %s %s %s %v %s", m.Kind, m.Channel+m.To+m.ToService, m.From.ID, m.ID, m.ReplyTo, m.ContextID, m.Mentions, m.Parts[1].Data)
		if diff := cmp.Diff(c.want+" "+r.alice.Self().ID+" "+id+` q c [bob] {"a":1}`, got); diff != "" {
			r.Error(diff)
		}
	}
}

func chatAway(r *room) {
	r.member(r.bob, r.name+".x.>")
	r.send(cotal.Channel(r.name+".other"), "not joined")
	r.send(cotal.Channel(r.name+".x.y"), "copy")
	r.send(cotal.Peer(r.name+"b"), "direct")
	r.send(cotal.Role(r.name), "task")
	r.hear(r.space.Connect(r.bob), "copy", "direct", "task")
}

func chatAnswers(r *room) {
	bob := r.space.Connect(r.bob)
	r.send(cotal.Peer(r.name+"b"), "refused")
	cotaltest.OK(r, cotaltest.Must(r.next(bob))(r).Nak())
	r.hear(bob, "refused")
	r.join(bob, r.name, cotal.NoReplay())
	r.send(cotal.Channel(r.name), "refused live")
	cotaltest.OK(r, cotaltest.Must(r.next(bob))(r).Nak())
	r.hear(bob, "refused live")
	r.send(cotal.Peer(r.name+"b"), "unanswered")
	cotaltest.Must(r.next(bob))(r)
	bob.Close()
	r.hear(r.space.Connect(r.bob), "unanswered")
}

func chatTasks(r *room) {
	bob, carol := r.space.Connect(r.bob), r.space.Connect(r.reader("c"))
	r.send(cotal.Role(r.name), "first", "second")
	cotaltest.Must(r.next(bob))(r)
	r.hear(carol, "second") // bob gets no second task while his first is unacknowledged
	bob.Close()
	r.hear(carol, "first")
}

// chatCutOff closes a reader at many moments around the arrival of a message. What it has not acknowledged must not wait for ack_wait,
// whether it was read, was on its way, or was asked for by a call that the services begin late.
func chatCutOff(r *room) {
	other := r.reader("c")
	for i := range 100 {
		to, heir := cotal.Peer(r.name+"b"), r.bob
		if i%2 == 1 {
			to, heir = cotal.Role(r.name), other
		}
		r.send(to, fmt.Sprint(i))
		bob := r.space.Connect(r.bob)
		ctx, cancel := context.WithTimeout(r.Context(), time.Duration(i*i)*time.Microsecond/2)
		for range bob.Messages(ctx) {
			break
		}
		cancel()
		bob.Close()
		next := r.space.Connect(heir)
		r.hear(next, fmt.Sprint(i))
		next.Close()
	}
}

func chatLeave(r *room) {
	bob, ctx := r.space.Connect(r.bob), r.Context()
	m := r.join(bob, r.name)
	r.send(cotal.Channel(r.name), "member")
	cotaltest.OK(r, bob.Leave(ctx, r.name))
	if left := cotaltest.Must(bob.Memberships(ctx))(r); len(left) > 0 || m.Durable() || m.Err() == nil {
		r.Errorf("after the leave: %v, %v", left, m.Err())
	}
	r.send(cotal.Channel(r.name), "gap")
	if diff := cmp.Diff([]string{"member", "gap"}, r.history(bob, r.name, time.Time{})); diff != "" {
		r.Errorf("the history after the leave (-want +got)\n%s", diff)
	}
	r.member(r.bob, r.name)
	r.send(cotal.Channel(r.name), "back")
	r.hear(bob, "member", "back")
	if diff := cmp.Diff([]string{r.name}, cotaltest.Must(bob.Memberships(ctx))(r)); diff != "" {
		r.Error(diff)
	}
}

func chatRefusals(r *room) {
	bob, ctx := r.space.Connect(r.bob), r.Context()
	_, err := bob.Join(ctx, "secret")
	r.refused(err, ep.PermissionDenied)
	_, err = bob.Join(ctx, ">")
	r.refused(err, ep.PermissionDenied)
	for _, pattern := range []string{r.name + ".>.x", r.name + ".x>", r.name + ".x*"} {
		_, err = bob.Join(ctx, pattern)
		r.refused(err, ep.BadRequest)
	}
	r.join(bob, r.name+".*.>")
	r.join(bob, r.name)
	r.refused(bob.Send(ctx, cotal.Channel(r.name), "no"), ep.PermissionDenied)
	for _, to := range []cotal.Destination{cotal.Channel(r.name + ".*"), cotal.Channel(r.name + ".>"), cotal.Channel("$JS.API.INFO"),
		cotal.Peer("a b"), cotal.Role(">"), {}} {
		r.refused(r.alice.Send(ctx, to, "no"), ep.BadRequest)
	}
	r.refused(r.alice.Send(ctx, cotal.Channel(r.name), strings.Repeat("x", 9<<20)), ep.ResourceExhausted)
	for channel, code := range map[string]ep.Code{"secret": ep.PermissionDenied, ">": ep.PermissionDenied, "a b": ep.BadRequest} {
		var last error
		for _, last = range bob.History(ctx, channel, time.Time{}) {
		}
		r.refused(last, code)
	}
	r.send(cotal.Channel(r.name), "yes")
	r.hear(bob, "yes")
}

func chatHistory(r *room) {
	bob, texts := r.space.Connect(r.bob), numbered(120)
	r.send(cotal.Channel(r.name+".a"), texts...)
	r.send(cotal.Channel(r.name+".b"), "other")
	second := make(chan []string)
	go func() { second <- r.history(r.space.Connect(r.bob), r.name+".b", time.Time{}) }() // the two share one consumer name
	got := [][]string{r.history(bob, r.name+".a", time.Time{}), r.history(bob, r.name+".>", time.Now().Add(-time.Hour)),
		r.history(bob, r.name+".a", time.Now().Add(time.Hour)), r.history(bob, r.name, time.Time{}), <-second}
	if diff := cmp.Diff([][]string{texts, append(texts[:120:120], "other"), nil, nil, {"other"}}, got); diff != "" {
		r.Error(diff)
	}
}

func chatReplay(r *room) {
	for channel, config := range map[string]string{".off": `{"replay":false}`, ".past": `{"replayWindow":"0s"}`, ".on": `{"replayWindow":"1d"}`} {
		r.configure(r.name+channel, config)
		r.send(cotal.Channel(r.name+channel), channel)
	}
	for sent := time.Now(); time.Since(sent) < 2*time.Millisecond; { // the window counts milliseconds
	}
	for _, channels := range [][]string{{".off", ".past", ".on"}, {".>"}} {
		bob := r.space.Connect(r.bob)
		for _, channel := range channels {
			r.join(bob, r.name+channel)
		}
		r.send(cotal.Peer(r.name+"b"), "end")
		r.hear(bob, "^.on", "end")
		bob.Close()
	}
}

func chatMentions(r *room) {
	r.configure(r.name, `{"deliveryClass":"live"}`)
	bob, outsider := r.space.Connect(r.bob), r.space.Agent(r.name+"o", map[string]any{"reads": r.reads})
	if m := r.join(bob, r.name); m.Durable() || m.Err() != nil {
		r.Errorf("a live channel: durable %v, %v", m.Durable(), m.Err())
	}
	cotaltest.OK(r, errors.Join(bob.Leave(r.Context(), r.name), bob.SetStatus(r.Context(), cotal.Idle, ""), outsider.SetStatus(r.Context(), cotal.Idle, "")))
	r.send(cotal.Channel(r.name), "for nobody")
	cotaltest.OK(r, r.alice.Send(r.Context(), cotal.Channel(r.name), "mentioned", cotal.Mention(r.name+"o", r.name+"B", "nobody")))
	r.hear(bob, "mentioned")
	r.send(cotal.Peer(r.name+"o"), "only this")
	r.hear(outsider, "only this")
}

func chatRoster(r *room) {
	bob, carol, ctx := r.space.Connect(r.bob), r.space.Connect(r.reader("c")), r.Context()
	entry := func() (found wire.Presence) {
		for _, p := range cotaltest.Must(bob.Roster(ctx))(r) {
			if p.Card.ID == carol.Self().ID {
				found = p
			}
		}
		return found
	}
	r.refused(carol.SetStatus(ctx, wire.StatusOffline, ""), ep.BadRequest)
	absent := entry()
	cotaltest.OK(r, carol.SetStatus(ctx, cotal.Working, "reviewing"))
	first := entry()
	if got, want := fmt.Sprint(absent.Status, first.Status, first.Activity, first.Card.Role, first.LifecycleUID),
		fmt.Sprint(wire.PresenceStatus(""), cotal.Working, "reviewing", r.name, carol.Self().UID); got != want {
		r.Errorf("got %s, want %s", got, want)
	}
	cotaltest.Await(r, "a heartbeat", func() bool { return entry().TS > first.TS })
	carol.Close()
	cotaltest.Await(r, "the goodbye", func() bool { return entry().Status == wire.StatusOffline })
}

// chatLargest sends the largest message that the broker accepts. It fits in neither a durable copy nor a page.
func chatLargest(r *room) {
	r.member(r.bob, r.name)
	var texts []string
	for _, to := range []cotal.Destination{cotal.Channel(r.name), cotal.Peer(r.name + "b")} {
		text := strings.Repeat("x", int(r.space.Dial("probe", "space", nil).MaxPayload())-200)
		for r.alice.Send(r.Context(), to, text) != nil {
			text = text[32:]
		}
		r.send(to, "small")
		texts = append(texts, text, "small")
	}
	bob := r.space.Connect(r.bob)
	r.hear(bob, texts...)
	if !slices.Equal(texts[:2], r.history(bob, r.name, time.Time{})) {
		r.Error("the history differs")
	}
}

// chatJunk writes invalid messages into every store that the reader and the services read.
func chatJunk(r *room) {
	bob, owner := r.space.Connect(r.bob), r.alice.Self().Principal().Owner
	r.join(bob, r.name)
	nc := r.space.Dial("operator", "space", map[string]any{"owner": owner, "actor": "mallory", "allowPublish": []any{r.name}})
	chat, from := "cotal.main.chat."+owner+".mallory."+r.name, `"from":{"id":"`+owner+`.mallory","name":"Mal Lory"}`
	for _, subject := range []string{chat, "cotal.main.inst." + bob.Self().ID + "." + owner + ".mallory", "cotal.main.svc." + r.name + "." + owner + ".mallory"} {
		for _, body := range []string{"", "\xff", "[1]", strings.Repeat("[", 10_000) + strings.Repeat("]", 10_000), "{" + from + "}",
			`{"id":"1","from":{"id":"` + r.alice.Self().ID + `"},"parts":[{"kind":"text","text":"forged"}]}`} {
			cotaltest.Must(nc.RequestWithContext(r.Context(), subject, []byte(body)))(r)
		}
	}
	for _, reply := range []string{"cotal.main.chat." + r.alice.Self().ID + "." + r.name, "cotal.main.chat.x", "cotal.main.dinbox.x",
		"cotal.main.dinbox." + bob.Self().Tokens(), "cotal.main.dlv." + bob.Self().Tokens(), "cotal.main.inst." + bob.Self().ID + "." + r.alice.Self().ID,
		"$KV.cotal_presence_main." + bob.Self().ID, "$KV.cotal_channels_main." + r.name} {
		cotaltest.OK(r, nc.PublishRequest(chat, reply, nil)) // the broker's acknowledgement is stored there
	}
	odd := `{"id":"1",` + from + `,"to":"x.y","channel":"other","parts":[{"kind":"text","text":"odd \ud800"}]}`
	cotaltest.Must(nc.RequestWithContext(r.Context(), chat, []byte(odd)))(r)
	r.member(r.bob, r.name+".far")
	r.send(cotal.Channel(r.name+".far"), "copy")
	r.send(cotal.Peer(r.name+"b"), "direct")
	r.send(cotal.Role(r.name), "task")
	r.skipDiscarded = true
	r.hear(bob, "odd \ufffd", "copy", "direct", "task")
	own := r.space.Caller(bob.Self()).Conn
	for stream, name := range map[string]string{"DM_main": "dm_", "DLV_main": "dlv_"} {
		cotaltest.Await(r, "the junk to be terminated", func() bool {
			return cotaltest.Must((&store.Durable{Conn: own, Stream: stream, Name: name + bob.Self().Dash()}).Info(r.Context()))(r).NumAckPending == 0
		})
	}
	for m, err := range bob.History(r.Context(), r.name, time.Time{}) {
		if cotaltest.OK(r, err); m.Channel != r.name || m.To != "" || m.From.Name != "Mal Lory" || m.Text() != "odd \ufffd" {
			r.Errorf("in the history: %+v", m)
		}
	}
	if slices.ContainsFunc(cotaltest.Must(bob.Roster(r.Context()))(r), func(p wire.Presence) bool { return p.Card.ID == "" }) {
		r.Error("junk is in the roster")
	}
}

func chatSlow(r *room) {
	bob, texts := r.space.Connect(r.bob), numbered(100)
	r.join(bob, r.name)
	for i := range texts {
		texts[i] += strings.Repeat("x", 100_000)
	}
	r.send(cotal.Channel(r.name), texts...)
	r.join(bob, r.name+".x") // waits until the live messages have arrived, because the join's replies come after them
	got, dropped := map[string]int{}, false
	for len(got) < len(texts) {
		m, err := r.next(bob)
		if ep.CodeOf(err) == ep.ResourceExhausted {
			dropped = true
		} else if cotaltest.OK(r, err); got[m.Text()] == 0 {
			got[m.Text()]++
			cotaltest.OK(r, m.Ack())
		} else {
			r.Fatalf("%.8s came twice", m.Text())
		}
	}
	if !dropped {
		r.Error("no live message was dropped")
	}
}

func chatSuccessor(r *room) {
	r.member(r.bob, r.name)
	r.member(r.bob, r.name+".old")
	r.send(cotal.Channel(r.name), "for the predecessor")
	r.send(cotal.Peer(r.name+"b"), "to the predecessor")
	cotaltest.OK(r, r.space.Retire(r.name+"b"))
	r.send(cotal.Peer(r.name+"b"), "to nobody")
	next := r.reader("b")
	r.send(cotal.Channel(r.name), "since the activation")
	bob := r.space.Connect(next)
	if got := cotaltest.Must(bob.Memberships(r.Context()))(r); !slices.Equal(got, []string{r.name}) {
		r.Errorf("got the memberships %v, want only those of its activation", got)
	}
	r.member(next, r.name)
	r.send(cotal.Channel(r.name), "copy")
	r.send(cotal.Peer(r.name+"b"), "direct")
	r.hear(bob, "since the activation", "copy", "direct")
}

func TestChatWithoutServices(t *testing.T) {
	t.Parallel()
	s := cotaltest.New(t, cotaltest.Options{})
	direct, mediated := newRoom(t, s, "direct", "direct"), newRoom(t, s, "mediated", "mediated")
	rooms, readers, joined := []*room{direct, mediated}, map[*room]*cotal.Conn{}, map[*room]*cotal.Membership{}
	for _, r := range rooms {
		r.send(cotal.Channel(r.name), "old")
		readers[r] = s.Connect(r.bob)
		joined[r] = r.join(readers[r], r.name)
		if _, err := r.next(readers[r]); !errors.Is(err, cotal.ErrNoBackstop) || !errors.Is(joined[r].Err(), cotal.ErrNoBackstop) || joined[r].Durable() {
			t.Fatalf("%s: got %v and %v, want the shortfall", r.name, err, joined[r].Err())
		}
		r.send(cotal.Channel(r.name), "live")
		r.send(cotal.Peer(r.name+"b"), "direct")
	}
	direct.hear(readers[direct], "^old", "live", "direct")
	for heard, warned := false, false; !heard || !warned; {
		m, err := mediated.next(readers[mediated])
		if heard, warned = heard || err == nil && m.Text() == "live", warned || ep.CodeOf(err) == ep.Unavailable; ep.CodeOf(err) == ep.Internal {
			t.Fatal(err)
		}
	}
	s.Services(reads.Start, delivery.Start)
	for _, r := range rooms {
		cotaltest.Await(t, "the membership of "+r.name, func() bool { return joined[r].Durable() && joined[r].Err() == nil })
	}
	mediated.hear(readers[mediated], "^old", "direct")
}

// chatKeep shows that Keep is no answer. TestLongHeldWork of the commands waits out the broker's minute.
func chatKeep(r *room) {
	r.send(cotal.Role(r.name), "done", "kept")
	bob := r.space.Connect(r.bob, cotal.NoTasks())
	done := cotaltest.Must(bob.Task(r.Context(), 10*time.Second))(r)
	cotaltest.OK(r, done.Keep())
	cotaltest.OK(r, done.Ack())
	cotaltest.OK(r, done.Keep())
	kept := cotaltest.Must(bob.Task(r.Context(), 10*time.Second))(r)
	cotaltest.OK(r, kept.Keep())
	if m := cotaltest.Must(bob.Task(r.Context(), 0))(r); m != nil {
		r.Errorf("the task %s has come again", m.Text())
	}
	cotaltest.OK(r, kept.Nak())
	cotaltest.OK(r, kept.Keep())
	bob.Close()

	bob = r.space.Connect(r.bob)
	cotaltest.OK(r, cotaltest.Must(r.next(bob))(r).Keep())
	bob.Close()
	r.hear(r.space.Connect(r.reader("c")), "kept")
}
