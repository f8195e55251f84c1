package root

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// policyDir is a directory to which versions of the policy shop are applied.
type policyDir struct {
	*testing.T
	dir string
}

func newPolicyDir(t *testing.T) policyDir { return policyDir{t, filepath.Join(t.TempDir(), "D")} }

func (p policyDir) check(err error) { p.Helper(); natstest.OK(p.T, err) }

// apply applies a policy, checks the exit code, and matches the output against the regular expressions.
func (p policyDir) apply(code int, policy, flags string, want ...string) {
	p.Helper()
	file := p.dir + ".yaml"
	p.check(os.WriteFile(file, []byte("policy: shop\n"+policy), 0o600))
	out, _ := command(p, code, append([]string{"apply", file, "--dir", p.dir, "--out", p.out(), "--timeout", patience.String()},
		strings.Fields(flags)...)...)
	for _, line := range want {
		if !regexp.MustCompile("(?m)" + line).MatchString(out) {
			p.Errorf("want %s in:\n%s", line, out)
		}
	}
}

func (p policyDir) mint(args ...string) string {
	p.Helper()
	file := filepath.Join(p.TempDir(), "user.creds")
	command(p, 0, append([]string{"mint", "--dir", p.dir, "-o", file}, args...)...)
	return file
}

// publishes checks that the server admits one subject and refuses another.
func (p policyDir) publishes(nc *nats.Conn, admitted, refused string) {
	p.Helper()
	for _, subject := range []string{admitted, refused} {
		p.check(nc.Publish(subject, nil))
		if got := refusedBy(p, nc, subject); got != (subject == refused) {
			p.Errorf("publish %s: refused is %t", subject, got)
		}
	}
}

func TestApplyReachesConnectedUsers(t *testing.T) {
	t.Parallel()
	p := newPolicyDir(t)
	const first = `profiles: {web: {publish: "old.{user}"}, gone: {publish: g}, same: {publish: s}}`
	p.apply(0, first, "--yes")
	alice, gone, same := p.mint("web", "--set", "user=alice"), p.mint("gone"), p.mint("same")
	visit(t, p.dir, func(_ *keydir.Dir, url string) {
		back := make(chan struct{}, 8)
		web, err := natstest.Dial(url, nats.UserCredentials(alice), connect.Quiet(), nats.ReconnectWait(time.Millisecond),
			nats.ReconnectHandler(func(*nats.Conn) { back <- struct{}{} }))
		p.check(err)
		defer web.Close()
		p.publishes(web, "old.alice", "new.alice")
		_, closed := watched(t, url, gone)
		untouched, _ := watched(t, url, same)
		p.apply(0, `profiles: {web: {publish: "new.{user}"}, same: {publish: s}}`, "--yes",
			below("- profile gone", `- profile removed: 1 credential`), `^1 user of web reconnects, no credential changes$`)
		select {
		case <-back:
		case <-time.After(patience):
			t.Fatalf("web did not reconnect: %v", web.LastError())
		}
		p.publishes(web, "new.alice", "old.alice")
		wantClosed(t, url, gone, closed)
		wantServed(t, untouched)
		p.apply(0, first, "--yes")
		wantRefused(t, url, gone)
		p.apply(0, strings.Replace(first, "web: {", `web: {params: {user: "[0-9]{4}"}, `, 1), "--yes", "the parameter user takes other values")
		wantRefused(t, url, alice)
	})
}

// fullProfile returns a profile that cannot be a scoped key's template, because it has both a queue entry and a placeholder.
func fullProfile(publish string) string {
	return `full: {publish: ` + publish + `, subscribe: "in.{user}", rows: [{serve: {subject: jobs, queue: q}}]}`
}

func TestApplyRevokesFullCredentials(t *testing.T) {
	t.Parallel()
	p := newPolicyDir(t)
	p.apply(0, "profiles: {"+fullProfile("a")+"}", "--yes", below("+ profile full", `! gets full credentials`))
	old := p.mint("full", "--set", "user=alice")
	visit(t, p.dir, func(_ *keydir.Dir, url string) {
		nc, closed := watched(t, url, old)
		p.apply(0, "profiles: {"+fullProfile("[a, b]")+"}", "--yes", `^1 credential of full must be handed out again`)
		p.publishes(nc, "a", "b")
		p.apply(0, "profiles: {"+fullProfile("b")+"}", "--yes", `^1 credential of full will be refused and must be handed out again`)
		wantClosed(t, url, old, closed)
		p.publishes(connectWith(t, url, p.mint("full", "--set", "user=alice")), "b", "a")
		p.apply(0, "profiles: {"+fullProfile("b")+"}", "", "nothing to do")
	})
}

func TestApplyStreams(t *testing.T) {
	t.Parallel()
	p := newPolicyDir(t)
	const none = "profiles: {root: {admin: true}}"
	const one = "profiles: {root: {admin: true}, w: {consume: {stream: S, filter: s.a, create: false}}}\nstreams: {S: {subjects: s.>, max_msgs: 2}}"
	p.apply(0, none, "--yes")
	visit(t, p.dir, func(_ *keydir.Dir, url string) {
		js, err := natstest.LegacyJetStream(connectWith(t, url, p.mint("root")))
		p.check(err)
		_, err = js.AddStream(&nats.StreamConfig{Name: "S", Subjects: []string{"s.>"}, Metadata: map[string]string{"team": "x"}})
		for range 3 {
			p.check(err)
			_, err = js.Publish("s.a", nil)
		}
		state := func(messages uint64, consumers int, mark string) *nats.StreamConfig {
			t.Helper()
			s, err := js.StreamInfo("S")
			p.check(err)
			if m := s.Config.Metadata; s.State.Msgs != messages || s.State.Consumers != consumers || m["cotalctl.policy"] != mark || m["team"] != "x" {
				t.Fatalf("got %+v with %v, want %d messages, %d consumers and the mark %q", s.State, m, messages, consumers, mark)
			}
			return &s.Config
		}
		p.apply(0, none+"\nstreams: {S: {manage: false}}", "--yes", `^! stream S: manage: false: left alone`)
		p.apply(0, one, "--yes", `^! stream S: .*left alone; --adopt S takes it over`)
		p.apply(3, one, "--yes --adopt S", below("~ stream S", `! the new max_msgs deletes 1 message \(it holds 3 messages`))
		state(3, 0, "")
		p.apply(0, one, "--yes --adopt S --force", below("~ stream S", `\+ adopted`))
		config := state(2, 1, "shop")
		config.MaxMsgs = 5
		_, err = js.UpdateStream(config)
		p.check(err)
		p.apply(3, one, "--plan", below("~ stream S", `! differs from the policy as last applied: max_msgs: 5 → 2`))
		p.apply(0, strings.Replace(one, "s.a", "s.b", 1), "--yes --force", `^ *! consumer S/w: filter_subject`)
		p.apply(0, none, "--yes", below("- stream S", `! was removed from the policy, but is not deleted \(it holds 2 messages and 1 consumer\)`))
		state(2, 1, "shop")
	})
}

func TestApplySetsBackWhatOthersChanged(t *testing.T) {
	t.Parallel()
	p := newPolicyDir(t)
	p.apply(0, "profiles: {web: {publish: a}}", "--yes")
	web := p.mint("web")
	visit(t, p.dir, func(d *keydir.Dir, url string) {
		acc, err := d.Account("shop", "")
		p.check(err)
		for _, scope := range acc.Claims.SigningKeys {
			if scope, ok := scope.(*jwt.UserScope); ok {
				scope.Template.Pub.Allow.Add("chat.>")
			}
		}
		seed, err := os.ReadFile(filepath.Join(p.dir, "keys", "keys", "O", d.OperatorKey()[1:3], d.OperatorKey()+".nk"))
		p.check(err)
		operator, err := nkeys.ParseDecoratedNKey(seed)
		p.check(err)
		token, err := acc.Claims.Encode(operator)
		p.check(err)
		p.check((&accounts.Link{Pusher: connectWith(t, url, filepath.Join(p.dir, "creds", "cotalctl-pusher.creds"))}).Push(bounded(t), token))
		p.publishes(connectWith(t, url, web), "chat.x", "b")
		p.apply(3, "profiles: {web: {publish: a}}", "--plan", below("~ profile web", `! another program added publish chat.>, which is undone`))
		p.apply(0, "profiles: {web: {publish: b}}", "--yes")
		p.publishes(connectWith(t, url, web), "b", "chat.x")
	})
}

func (p policyDir) out() string { return p.dir + "-creds" }

// below returns the pattern of a plan's line in the group with this heading.
func below(heading, line string) string {
	return "^" + regexp.QuoteMeta(heading) + `\n( .*\n)* +` + line
}
