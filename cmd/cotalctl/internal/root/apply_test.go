package root_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestApplyReachesConnectedUsers(t *testing.T) {
	t.Parallel()
	p := rig.NewPolicyDir(t)
	const first = `profiles: {web: {publish: "old.{user}"}, gone: {publish: g}, same: {publish: s}}`
	p.Apply(0, first, "--yes")
	alice := p.Mint("web", "--set", "user=alice")
	gone := p.Mint("gone")
	same := p.Mint("same")
	rig.Visit(t, p.Dir, func(_ *keydir.Dir, url string) {
		back := make(chan struct{}, 8)
		web, err := natstest.Dial(url, nats.UserCredentials(alice), connect.Quiet(), nats.ReconnectWait(time.Millisecond),
			nats.ReconnectHandler(func(*nats.Conn) { back <- struct{}{} }))
		p.Check(err)
		defer web.Close()
		p.Publishes(web, "old.alice", "new.alice")
		_, closed := rig.Watched(t, url, gone)
		untouched, _ := rig.Watched(t, url, same)
		p.Apply(0, `profiles: {web: {publish: "new.{user}"}, same: {publish: s}}`, "--yes",
			rig.Below("- profile gone", `- profile removed: 1 credential`), `^1 user of web reconnects, no credential changes$`)
		select {
		case <-back:
		case <-time.After(rig.Patience):
			t.Fatalf("web did not reconnect: %v", web.LastError())
		}
		p.Publishes(web, "new.alice", "old.alice")
		rig.WantClosed(t, url, gone, closed)
		rig.WantServed(t, untouched)
		p.Apply(0, first, "--yes")
		rig.WantRefused(t, url, gone)
		p.Apply(0, strings.Replace(first, "web: {", `web: {params: {user: "[0-9]{4}"}, `, 1), "--yes", "the parameter user takes other values")
		rig.WantRefused(t, url, alice)
	})
}

func TestApplyRevokesFullCredentials(t *testing.T) {
	t.Parallel()
	p := rig.NewPolicyDir(t)
	p.Apply(0, "profiles: {"+rig.FullProfile("a")+"}", "--yes", rig.Below("+ profile full", `! gets full credentials`))
	old := p.Mint("full", "--set", "user=alice")
	rig.Visit(t, p.Dir, func(_ *keydir.Dir, url string) {
		nc, closed := rig.Watched(t, url, old)
		p.Apply(0, "profiles: {"+rig.FullProfile("[a, b]")+"}", "--yes", `^1 credential of full must be handed out again`)
		p.Publishes(nc, "a", "b")
		p.Apply(0, "profiles: {"+rig.FullProfile("b")+"}", "--yes", `^1 credential of full will be refused and must be handed out again`)
		rig.WantClosed(t, url, old, closed)
		p.Publishes(rig.ConnectWith(t, url, p.Mint("full", "--set", "user=alice")), "b", "a")
		p.Apply(0, "profiles: {"+rig.FullProfile("b")+"}", "", "nothing to do")
	})
}

func TestApplyStreams(t *testing.T) {
	t.Parallel()
	p := rig.NewPolicyDir(t)
	const none = "profiles: {root: {admin: true}}"
	const one = "profiles: {root: {admin: true}, w: {consume: {stream: S, filter: s.a, create: false}}}\nstreams: {S: {subjects: s.>, max_msgs: 2}}"
	p.Apply(0, none, "--yes")
	rig.Visit(t, p.Dir, func(_ *keydir.Dir, url string) {
		js, err := natstest.LegacyJetStream(rig.ConnectWith(t, url, p.Mint("root")))
		p.Check(err)
		_, err = js.AddStream(&nats.StreamConfig{Name: "S", Subjects: []string{"s.>"}, Metadata: map[string]string{"team": "x"}})
		for range 3 {
			p.Check(err)
			_, err = js.Publish("s.a", nil)
		}
		state := func(messages uint64, consumers int, mark string) *nats.StreamConfig {
			t.Helper()
			s, err := js.StreamInfo("S")
			p.Check(err)
			if m := s.Config.Metadata; s.State.Msgs != messages || s.State.Consumers != consumers || m["cotalctl.policy"] != mark || m["team"] != "x" {
				t.Fatalf("got %+v with %v, want %d messages, %d consumers and the mark %q", s.State, m, messages, consumers, mark)
			}
			return &s.Config
		}
		p.Apply(0, none+"\nstreams: {S: {manage: false}}", "--yes", `^! stream S: manage: false: left alone`)
		p.Apply(0, one, "--yes", `^! stream S: .*left alone; --adopt S takes it over`)
		p.Apply(3, one, "--yes --adopt S", rig.Below("~ stream S", `! the new max_msgs deletes 1 message \(it holds 3 messages`))
		state(3, 0, "")
		p.Apply(0, one, "--yes --adopt S --force", rig.Below("~ stream S", `\+ adopted`))
		config := state(2, 1, "shop")
		config.MaxMsgs = 5
		_, err = js.UpdateStream(config)
		p.Check(err)
		p.Apply(3, one, "--plan", rig.Below("~ stream S", `! was changed on the server, and will be set back: max_msgs: 5 → 2`))
		p.Apply(0, strings.Replace(one, "s.a", "s.b", 1), "--yes --force", `^ *! consumer S/w: filter_subject`)
		p.Apply(0, none, "--yes", rig.Below("- stream S", `! was removed from the policy, but is not deleted \(it holds 2 messages and 1 consumer\)`))
		state(2, 1, "shop")
	})
}

func TestApplySetsBackWhatOthersChanged(t *testing.T) {
	t.Parallel()
	p := rig.NewPolicyDir(t)
	p.Apply(0, "profiles: {web: {publish: a}}", "--yes")
	web := p.Mint("web")
	rig.Visit(t, p.Dir, func(d *keydir.Dir, url string) {
		acc, err := d.Account("shop", "")
		p.Check(err)
		for _, scope := range acc.Claims.SigningKeys {
			if scope, ok := scope.(*jwt.UserScope); ok {
				scope.Template.Pub.Allow.Add("chat.>")
			}
		}
		seed, err := os.ReadFile(filepath.Join(p.Dir, "keys", "keys", "O", d.OperatorKey()[1:3], d.OperatorKey()+".nk"))
		p.Check(err)
		operator, err := nkeys.ParseDecoratedNKey(seed)
		p.Check(err)
		token, err := acc.Claims.Encode(operator)
		p.Check(err)
		p.Check((&accounts.Link{Pusher: rig.ConnectWith(t, url, filepath.Join(p.Dir, "creds", "cotalctl-pusher.creds"))}).Push(rig.Bounded(t), token))
		p.Publishes(rig.ConnectWith(t, url, web), "chat.x", "b")
		p.Apply(3, "profiles: {web: {publish: a}}", "--plan", rig.Below("~ profile web", `! another program added publish chat.>, which is undone`))
		p.Apply(0, "profiles: {web: {publish: b}}", "--yes")
		p.Publishes(rig.ConnectWith(t, url, web), "b", "chat.x")
	})
}
