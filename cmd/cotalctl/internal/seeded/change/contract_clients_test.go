//go:build integration

package change

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/spaces"
)

// This file mints the credentials of a space, and sends and reads its messages.

const (
	contractAlice = "aaaaaaaaaaaaaaaaaaaaaaaaaa"
	contractBob   = "bbbbbbbbbbbbbbbbbbbbbbbbbb"
	contractID    = "cccccccccccccccccccccccccc" // of each connection and instance
)

var contractUsers = map[string]spaces.User{
	"alice": {Profile: "agent", Params: map[string]any{"owner": "local", "actor": "alice", "uid": contractAlice, "role": "worker"}},
	"bob": {Profile: "agent", Params: map[string]any{
		"owner": "local", "actor": "bob", "uid": contractBob, "allowSubscribe": []string{"team"}}},
	"mediator": {Profile: "read-mediator", Params: map[string]any{
		"endpoint": "delivery", "instance": contractID, "epoch": 1, "callers": []map[string]any{
			{"owner": "local", "actor": "alice", "uid": contractAlice, "messages": true, "role": "worker"},
			{"owner": "local", "actor": "bob", "uid": contractBob, "messages": true}}}},
	"delivery":    {Profile: "delivery", Params: map[string]any{"instance": contractID, "epoch": 1}},
	"operator":    {Profile: "operator", Params: map[string]any{"owner": "local", "actor": "carol"}},
	"observer":    {Profile: "observer"},
	"admin":       {Profile: "admin"},
	"provisioner": {Profile: "provisioner"},
	"inspector":   {Profile: "inspector"},
}

// contractDurable is a durable consumer, with its name in the export. The first of its readers that may read does so.
type contractDurable struct {
	store, id, name string
	readers         []string
}

var contractDurables = []contractDurable{
	{"DM", "dmD", "dm_local-alice-" + contractAlice, []string{"alice", "mediator"}},
	{"DM", "dmD", "dm_local-bob-" + contractBob, []string{"bob", "mediator"}},
	{"DLV", "dlvD", "dlv_local-alice-" + contractAlice, []string{"alice", "mediator"}},
	{"TASK", "svcD", "svc_worker", []string{"alice", "mediator"}},
	{"CHAT", "fanout", "fanout", []string{"delivery"}},
	{"INBOX", "reader", "reader", []string{"delivery"}},
	{"NOTES", "notesD", "notetaker", []string{"observer"}},
}

// contractTopics has the subjects or keys that are written between two changes. No durable reads those of carol, or notes.b.
var contractTopics = map[string][]string{
	"DM":         {"inst.local.alice.local.bob", "inst.local.bob.local.alice", "inst.local.carol.local.bob"},
	"DLV":        {"dlv.local.alice." + contractAlice},
	"TASK":       {"svc.worker.local.alice", "svc.worker.local.bob"},
	"INBOX":      {"dinbox.local.bob." + contractBob},
	"NOTES":      {"notes.a.one", "notes.a.two", "notes.b.one"},
	"membership": {"one", "two", "three"},
	"channels":   {"team", "ops"},
}

// contractLogin is the result of minting for a user.
type contractLogin struct {
	credential  *spaces.Credential
	permissions string
	refusal     string
}

// mintAll mints through the library, which parses the contract once for all users.
func (w *contractWorld) mintAll() map[string]contractLogin {
	for _, file := range w.glob(w.path("issued/*/*.json")) { // as if they had expired; each run compiles all that are on record
		natstest.OK(w, os.Remove(file))
	}
	logins := map[string]contractLogin{}
	for name, user := range contractUsers {
		logins[name] = w.mint(user)
	}
	return logins
}

func (w *contractWorld) mint(user spaces.User) contractLogin {
	params := map[string]any{"connId": contractID}
	maps.Copy(params, user.Params)
	credential, err := w.minter.Mint(w.Context(), contractSpace, spaces.User{Profile: user.Profile, Params: params})
	if err != nil {
		return contractLogin{refusal: err.Error()}
	}
	c := natstest.Must(jwt.DecodeUserClaims(credential.JWT()))(w)
	permissions := fmt.Sprint(sorted.Set(c.Pub.Allow), sorted.Set(c.Pub.Deny), sorted.Set(c.Sub.Allow), sorted.Set(c.Sub.Deny))
	return contractLogin{credential: credential, permissions: permissions}
}

// renewLogins mints again, and disconnects the users whose permissions differ.
func (w *contractWorld) renewLogins() {
	logins := w.mintAll()
	for user, nc := range w.conns {
		if logins[user].permissions != w.logins[user].permissions {
			nc.Close()
			delete(w.conns, user)
		}
	}
	w.logins = logins
}

func (w *contractWorld) conn(user string) *nats.Conn {
	login := w.logins[user]
	if login.credential == nil {
		w.Fatalf("%s gets no credential: %s", user, login.refusal)
	}
	if w.conns[user] == nil {
		quiet := nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})
		options := append(login.credential.Options(), quiet, nats.NoReconnect(), nats.Timeout(rig.Patience))
		w.conns[user] = natstest.Must(nats.Connect(w.server.ClientURL(), options...))(w)
		w.Cleanup(w.conns[user].Close)
	}
	return w.conns[user]
}

func contractPullSubject(consumer string) string {
	return "$JS.API.CONSUMER.MSG.NEXT." + strings.Replace(consumer, "/", ".", 1)
}

// mayRead sends a pull and an acknowledgement that the consumer ignores. Cotal's client needs no other permission to read.
func (w *contractWorld) mayRead(user string, d contractDurable) bool {
	if w.applied.stream(d.store) == "" {
		return false
	}
	nc := w.conn(user)
	admits := func(subject string) bool {
		before := nc.LastError()
		natstest.OK(w, nc.Publish(subject, []byte("+WPI")))
		natstest.OK(w, nc.FlushTimeout(rig.Patience))
		return nc.LastError() == before
	}
	consumer := w.applied.consumer(d)
	ackSubject := "$JS.ACK." + strings.Replace(consumer, "/", ".", 1) + ".1.0.0.0.0"
	return admits(contractPullSubject(consumer)) && admits(ackSubject)
}

// provisionAgents creates the durables of the agents, and returns the exit code.
func (w *contractWorld) provisionAgents() int {
	var lines string
	for _, name := range []string{"bob", "alice"} {
		line := map[string]any{"command": "provision principal", "space": contractSpace, "set": contractUsers[name].Params}
		lines += rig.AsJSON(w, line) + "\n"
	}
	file := filepath.Join(w.dir, "agents.jsonl")
	natstest.OK(w, os.WriteFile(file, []byte(lines), 0o600))
	code, _, stderr := w.command(append([]string{"batch", file}, w.flags...)...)
	w.note("provision principal: exit %d %s", code, strings.TrimSpace(stderr))
	return code
}

// postChat runs once, before any edit: INBOX copies CHAT, and after an edit nothing tells when it has done so.
func (w *contractWorld) postChat() {
	const posts = 12
	for range posts {
		subject := "cotal." + contractSpace + ".chat.local.bob." + changePick(w.dice, "team", "ops")
		natstest.Must(w.admin.Publish(subject, []byte("post")))(w)
	}
	natstest.Until(w, "INBOX has the posts", func() bool {
		return natstest.Must(w.admin.StreamInfo(w.applied.stream("INBOX")))(w).State.Msgs == posts
	})
}

// send writes a few messages to each store. A full store may reject them.
func (w *contractWorld) send(state contractState) {
	for _, store := range sorted.Keys(contractTopics) {
		s, exists := state.streams[w.applied.stream(store)]
		if !exists || contractExpiresAtOnce(s) {
			continue
		}
		prefix := "cotal." + contractSpace + "."
		if contractIsBucket(store) {
			prefix = strings.TrimSuffix(s.Config.Subjects[0], ">")
		}
		for range w.dice.IntN(2*len(contractTopics[store]) + 1) {
			subject := prefix + changePick(w.dice, contractTopics[store]...)
			if !changeMatches(subject, s.Config.Subjects...) {
				continue
			}
			_, err := w.admin.Publish(subject, make([]byte, 1+w.dice.IntN(100)))
			var rejection *nats.APIError
			if !errors.As(err, &rejection) {
				natstest.OK(w, err)
			}
		}
	}
}

// receive lets each reader process none, some or all of its backlog. It may hand the next message back.
func (w *contractWorld) receive(state contractState) {
	for _, d := range contractDurables {
		reader := slices.IndexFunc(d.readers, func(user string) bool { return w.mayRead(user, d) })
		if reader < 0 {
			continue
		}
		nc := w.conn(d.readers[reader])
		consumer := w.applied.consumer(d)
		c := state.consumers[consumer]
		backlog := w.backlog(state, consumer)
		n := min(len(backlog), changePick(w.dice, 0, 0, 1, 1, 2, len(backlog)))
		for _, m := range backlog[:n] {
			w.pull(nc, consumer, m, "+ACK")
			w.acked[contractAck{m, c.Name, c.Created.UnixNano()}] = true
			w.processed[m] = true
		}
		if n < len(backlog) && w.dice.chance(20) {
			w.pull(nc, consumer, backlog[n], "-NAK")
		}
	}
}

// pull checks the next message of a consumer, and answers it.
func (w *contractWorld) pull(nc *nats.Conn, consumer string, want contractMessage, answer string) {
	sub := natstest.Must(nc.SubscribeSync(nc.NewInbox()))(w)
	natstest.OK(w, sub.AutoUnsubscribe(1))
	natstest.OK(w, nc.PublishRequest(contractPullSubject(consumer), sub.Subject, nil))
	m, err := sub.NextMsg(rig.Patience)
	if err != nil {
		w.Fatalf("%s: got %v, want message %d", consumer, err, want.seq)
	}
	got := natstest.Must(m.Metadata())(w).Sequence.Stream
	if got != want.seq {
		w.Fatalf("%s: got message %d, want %d", consumer, got, want.seq)
	}
	natstest.Must(nc.Request(m.Reply, []byte(answer), rig.Patience))(w)
	w.counts["messages pulled"]++
}
