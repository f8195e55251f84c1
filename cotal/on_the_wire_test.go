//go:build integration

package cotal_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/creds"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire"
)

// object is JSON that is decoded without the types of package wire, so that the names of the fields are checked too.
type object = map[string]any

// decodeRecent decodes an object. It checks that ts is in epoch milliseconds between since and now, and removes it.
func decodeRecent(t *testing.T, data []byte, since time.Time) (o object) {
	t.Helper()
	cotaltest.OK(t, json.Unmarshal(data, &o))
	if ts, _ := o["ts"].(float64); int64(ts) < since.UnixMilli() || int64(ts) > time.Now().UnixMilli() {
		t.Errorf("ts, got %v, want a time since %d", o["ts"], since.UnixMilli())
	}
	delete(o, "ts")
	return o
}

// tapMessages subscribes to all messages of the space.
func tapMessages(t *testing.T, s *cotaltest.Space) chan *nats.Msg {
	admin, tap := s.Dial("admin", "space", nil), make(chan *nats.Msg, 64)
	for _, kind := range []string{"chat", "inst", "svc"} {
		cotaltest.Must(admin.ChanSubscribe("cotal.main."+kind+".>", tap))(t)
	}
	cotaltest.OK(t, errors.Join(admin.Flush(), admin.LastError()))
	return tap
}

// TestSentMessages compares what an agent publishes with §5, field by field.
func TestSentMessages(t *testing.T) {
	t.Parallel()
	s, since := cotaltest.New(t, cotaltest.Options{}), time.Now()
	file := s.Activate("local.ann", object{"allowPublish": []any{"team"}, "role": "planner"})
	ann, tap, ids := s.Connect(file), tapMessages(t, s), map[string]bool{}
	inbox := "_INBOX_" + cotaltest.Must(creds.Parse(file))(t).Users[0].Key + "."
	for _, tt := range []struct {
		to                    cotal.Destination
		subject, field, value string
	}{
		{cotal.Channel("team"), "chat.local.ann.team", "channel", "team"},
		{cotal.Peer("local.bob"), "inst.local.bob.local.ann", "to", "local.bob"},
		{cotal.Role("reviewer"), "svc.reviewer.local.ann", "toService", "reviewer"},
	} {
		id := cotaltest.Must(ann.Post(t.Context(), tt.to, "hi", cotal.ReplyTo("q"), cotal.InContext("c")))(t)
		msg := <-tap
		for ids[msg.Header.Get(nats.MsgIdHdr)] && !ids[id] { // a slow post is sent again
			msg = <-tap
		}
		want := object{"id": id, "space": "main", "from": object{"id": "local.ann", "name": "ann", "role": "planner"}, tt.field: tt.value,
			"parts": []any{object{"kind": "text", "text": "hi"}}, "replyTo": "q", "contextId": "c"}
		if diff := cmp.Diff([]any{"cotal.main." + tt.subject, id, want},
			[]any{msg.Subject, msg.Header.Get(nats.MsgIdHdr), decodeRecent(t, msg.Data, since)}); diff != "" {
			t.Errorf("(-want +got)\n%s", diff)
		}
		if !strings.HasPrefix(msg.Reply, inbox) || ids[id] {
			t.Errorf("got the reply subject %q and the id %q, want the prefix %s and a new id", msg.Reply, id, inbox)
		}
		ids[id] = true
	}
	for stream, prefix := range map[string]string{"DM_main": "dm_", "DLV_main": "dlv_"} {
		durable := store.Durable{Conn: s.Caller(ann.Self()).Conn, Stream: stream, Name: prefix + "local-ann-" + ann.Self().UID}
		config := cotaltest.Must(durable.Info(t.Context()))(t).Config
		if stream == "DM_main" && (config.DeliverPolicy != nats.DeliverByStartSequencePolicy || config.OptStartSeq != 1) {
			t.Errorf("activated on an empty stream: got the policy %v from %d, want a start at sequence 1 (§8)", config.DeliverPolicy, config.OptStartSeq)
		}
	}
}

// TestLoginKeepsItsPrincipal checks that an agent without a key of its own sends as the same principal after a reconnect (§2).
func TestLoginKeepsItsPrincipal(t *testing.T) {
	t.Parallel()
	s, d, back := cotaltest.New(t, cotaltest.Options{}), new(doorway), make(chan struct{}, 1)
	secret, plane := s.Secret("local.ann", object{"allowPublish": []any{"team"}})
	tap := tapMessages(t, s)
	ann := cotaltest.Must(cotal.Connect(s.URL, cotal.Plane(plane), cotal.Login("main", func() (string, error) { return secret, nil }),
		cotal.NATS(nats.SetCustomDialer(d), nats.Timeout(time.Minute), nats.ReconnectHandler(func(*nats.Conn) { back <- struct{}{} }))))(t)
	defer ann.Close()
	send := func() {
		cotaltest.OK(t, ann.Send(t.Context(), cotal.Channel("team"), "hi"))
		msg := <-tap
		if inbox, _, _ := strings.Cut(msg.Reply, "."); msg.Subject != "cotal.main.chat.local.ann.team" || !strings.HasPrefix(inbox, "_INBOX_") ||
			strings.Contains(inbox, "local") {
			t.Errorf("got %s with the reply subject %s, want the principal in the first and a nonce in the second", msg.Subject, msg.Reply)
		}
	}
	send()
	(*d.last.Load()).Close()
	<-back
	send()
}

// TestOwnPresence compares an agent's presence entry, and its next heartbeats, with §6.
func TestOwnPresence(t *testing.T) {
	t.Parallel()
	s, since := cotaltest.New(t, cotaltest.Options{}), time.Now()
	ann := s.Agent("local.ann", object{"role": "planner"})
	js := cotaltest.Must(natstest.LegacyJetStream(s.Dial("observer", "space", nil)))(t)
	watch := cotaltest.Must(cotaltest.Must(js.KeyValue("cotal_presence_main"))(t).WatchAll(nats.UpdatesOnly()))(t)
	cotaltest.OK(t, ann.SetStatus(t.Context(), cotal.Waiting, "reviewing"))
	want := object{"status": "waiting", "activity": "reviewing", "lifecycleUid": ann.Self().UID,
		"card": object{"id": "local.ann", "name": "ann", "kind": "agent", "role": "planner", "protocolVersion": "0.4"}}
	// A busy machine can delay a heartbeat, so the loop goes on until one after the first has come on time.
	timeout := time.After(time.Minute)
	for n, last, onTime := 0, since, false; n < 3 || !onTime; n++ {
		select {
		case e := <-watch.Updates():
			if diff := cmp.Diff([]any{"local.ann", want}, []any{e.Key(), decodeRecent(t, e.Value(), since)}); diff != "" {
				t.Errorf("(-want +got)\n%s", diff)
			}
			since, last, onTime = since.Add(2*time.Second), e.Created(), e.Created().Sub(last) < 2500*time.Millisecond
		case <-timeout:
			t.Fatal("no heartbeat came 2 s after the previous one")
		}
	}
}

// TestPresenceOfPeers has a peer of another library write its presence, and checks what the roster shows (§6).
func TestPresenceOfPeers(t *testing.T) {
	t.Parallel()
	s := cotaltest.New(t, cotaltest.Options{})
	s.Services()
	bucket := store.Bucket(s.Dial("operator", "space", object{"owner": "local", "actor": "odd"}), "cotal_presence_main")
	const entry = `{"card":{"id":"local.odd","name":"Odd","kind":"endpoint","role":"r","description":"d","tags":["t"],` +
		`"skills":[{"id":"s","name":"S","description":"e"}],"meta":{"connector":"c","host":"h","model":"m"},"protocolVersion":"0.4"},` +
		`"status":"working","activity":"a","attention":"dnd","lifecycleUid":"aaaaaaaaaaaaaaaaaaaaaaaaaa",` +
		`"channelModes":{"team":"muted"},"ts":4000000000000}`
	for _, reads := range []string{"direct", "mediated"} {
		reader := s.Agent(reads, object{"reads": reads})
		shown := func(data string, header nats.Header) []wire.Presence {
			cotaltest.Must(bucket.Append(t.Context(), "local.odd", []byte(data), header))(t)
			return cotaltest.Must(reader.Roster(t.Context()))(t)
		}
		// The bucket keeps an entry for only 6 s, so each check of a present peer writes it again until it is read in time.
		present := func(data string) (peers []wire.Presence) {
			cotaltest.Await(t, "the peer", func() bool { peers = shown(data, nil); return len(peers) == 1 })
			return peers
		}
		stale := fmt.Sprint(time.Now().UnixMilli() - 6001)
		if got := present(strings.Replace(entry, "4000000000000", stale, 1))[0]; got.Status != wire.StatusOffline || got.Attention != "" {
			t.Errorf("%s: with an old timestamp, got %s with the attention %q, want offline without one", reads, got.Status, got.Attention)
		}
		unknown := strings.NewReplacer(`"card":{`, `"later":1,"card":{"later":1,`, `{"id":"s"`, `{"later":1,"id":"s"`).Replace(entry)
		if diff := cmp.Diff("["+entry+"]", string(cotaltest.Must(json.Marshal(present(unknown)))(t))); diff != "" {
			t.Errorf("%s, with unknown fields (-want +got)\n%s", reads, diff)
		}
		for name, tt := range map[string]struct {
			data   string
			header nats.Header
		}{
			"deleted":      {"", nats.Header{"KV-Operation": {"DEL"}}},
			"purged":       {"", nats.Header{"KV-Operation": {"PURGE"}}},
			"no version":   {strings.Replace(entry, `,"protocolVersion":"0.4"`, "", 1), nil},
			"another's id": {strings.Replace(entry, "local.odd", "local.other", 1), nil},
		} {
			if diff := cmp.Diff("["+entry+"]", string(cotaltest.Must(json.Marshal(present(entry)))(t))); diff != "" {
				t.Errorf("%s (-want +got)\n%s", reads, diff)
			}
			if got := shown(tt.data, tt.header); len(got) > 0 {
				t.Errorf("%s, %s: got %v, want no peer", reads, name, got)
			}
		}
	}
}

// TestMessagesOfPeers has a peer of another library send messages with unknown fields and parts, with misleading routing fields, and with
// each reply before the message that it answers.
func TestMessagesOfPeers(t *testing.T) {
	t.Parallel()
	s := cotaltest.New(t, cotaltest.Options{})
	s.Services()
	r := newRoom(t, s, "team", "direct")
	bob, nc := s.Connect(r.bob), s.Dial("operator", "space", object{"owner": "local", "actor": "odd", "allowPublish": []any{"team"}})
	r.join(bob, "team")
	for i, tt := range []struct{ subject, want string }{
		{"chat.local.odd.team", "channel team"},
		{"inst." + bob.Self().ID + ".local.odd", "dm " + bob.Self().ID},
		{"svc.team.local.odd", "anycast team"},
	} {
		body := fmt.Sprintf(`{"id":"%d","replyTo":"%d","ts":%[1]d,"from":{"id":"local.odd"},"channel":"x","to":"local.x","toService":"x","later":1,`+
			`"parts":[{"kind":"com.acme.note","text":"extension"},{"kind":"text","text":"hi"}]}`, 9-i, 8-i)
		cotaltest.Must(nc.RequestWithContext(t.Context(), "cotal.main."+tt.subject, []byte(body)))(t)
		m := cotaltest.Must(r.next(bob))(t)
		if diff := cmp.Diff(tt.want+": hi", fmt.Sprintf("%s %s: %s", m.Kind, m.Channel+m.To+m.ToService, m.Text())); diff != "" {
			t.Errorf("(-want +got)\n%s", diff)
		}
	}
}
