package root

import (
	"crypto/rand"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/matrix"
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
		web, err := nats.Connect(url, nats.UserCredentials(alice), connect.Quiet(), nats.ReconnectWait(time.Millisecond),
			nats.ReconnectHandler(func(*nats.Conn) { back <- struct{}{} }))
		p.check(err)
		defer web.Close()
		p.publishes(web, "old.alice", "new.alice")
		_, closed := watched(t, url, gone)
		untouched, _ := watched(t, url, same)
		p.apply(0, `profiles: {web: {publish: "new.{user}"}, same: {publish: s}}`, "--yes",
			`^- gone +profile removed: 1 credential`, `^1 user of web reconnects, no credential changes$`)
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
	p.apply(0, "profiles: {"+fullProfile("a")+"}", "--yes", `^! full +gets full credentials`)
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
		js, err := connectWith(t, url, p.mint("root")).JetStream()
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
		p.apply(0, none+"\nstreams: {S: {manage: false}}", "--yes", `^! S +manage: false: left alone`)
		p.apply(0, one, "--yes", `^! S .*left alone; --adopt S takes it over`)
		p.apply(3, one, "--yes --adopt S", `^! S +the new max_msgs can delete messages \(it holds 3 messages\)`)
		state(3, 0, "")
		p.apply(0, one, "--yes --adopt S --force", `^\+ S +adopted`)
		config := state(2, 1, "shop")
		config.MaxMsgs = 5
		_, err = js.UpdateStream(config)
		p.check(err)
		p.apply(3, one, "--plan", `^! S +differs from the policy as last applied: max_msgs: 5 → 2`)
		p.apply(0, strings.Replace(one, "s.a", "s.b", 1), "--yes --force", `^! S/w +filter_subject`)
		p.apply(0, none, "--yes", `^! S +no longer in the policy: not deleted \(it holds 2 messages\)`)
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
		p.check(provision.Push(bounded(t), connectWith(t, url, filepath.Join(p.dir, "creds", "cotalctl-pusher.creds")), token, nil, nil))
		p.publishes(connectWith(t, url, web), "chat.x", "b")
		p.apply(3, "profiles: {web: {publish: a}}", "--plan", `^! web +somebody added publish chat.>: set back`)
		p.apply(0, "profiles: {web: {publish: b}}", "--yes")
		p.publishes(connectWith(t, url, web), "b", "chat.x")
	})
}

// request builds the request for the policy shop, as apply does.
func (p policyDir) request(policy string) target.Request {
	text := []byte("policy: shop\n" + policy)
	c, err := matrix.ParsePolicy("policy.yaml", text)
	p.check(err)
	return target.Request{Policy: c, Text: text, Out: target.Out(p.out()), Timeout: patience,
		Context: bounded(p), Now: time.Now, Rand: rand.Reader, Notes: io.Discard}
}

func (p policyDir) stopAt(steps int, policy string) bool {
	return p.stopIn(space.Target{Dir: p.dir}, p.request(policy), steps)
}

// stopIn applies a policy but aborts after the given number of writes, as a kill would. It reports whether it aborted.
func (p policyDir) stopIn(into target.Target, req target.Request, steps int) bool {
	stop := errors.New("stopped")
	req.Wrote = func(string) error {
		if steps--; steps <= 0 {
			return stop
		}
		return nil
	}
	r, err := into.Plan(req)
	if err == nil {
		defer r.Close()
		err = r.Apply()
	}
	if !errors.Is(err, stop) {
		p.check(err)
	}
	return err != nil
}

func TestApplyFinishesAStoppedRun(t *testing.T) {
	t.Parallel()
	first := "profiles: {web: {publish: a}, gone: {publish: g}, " + fullProfile("a") + "}\nusers: {web: [stays, leaves], full: bob}"
	next := "buckets: {b: {}}\nprofiles: {web: {publish: b}, added: {publish: c}, " + fullProfile("b") + "}\nusers: {web: stays, full: bob}"
	stride := 1
	if testing.Short() {
		stride = 4
	}
	for step, more := stride, true; more; step += stride {
		p := newPolicyDir(t)
		more = p.stopAt(step, first)
		p.apply(0, first, "--yes")
		web, gone, full := p.mint("web"), p.mint("gone"), p.mint("full", "--set", "user=alice")
		stays, leaves, bob := p.handOut("web.stays.creds"), p.handOut("web.leaves.creds"), p.handOut("full.bob.creds")
		visit(t, p.dir, func(d *keydir.Dir, url string) {
			more = p.stopAt(step, next) || more
			p.apply(0, next, "--yes")
			p.apply(0, next, "--plan", `\Ashop: nothing to do`)
			p.publishes(connectWith(t, url, web), "b", "a")
			p.publishes(connectWith(t, url, p.mint("added")), "c", "a")
			p.publishes(connectWith(t, url, stays), "b", "a")
			p.publishes(connectWith(t, url, p.handOut("full.bob.creds")), "b", "a")
			for _, ended := range []string{gone, full, leaves, bob} {
				wantRefused(t, url, ended)
			}
			acc, err := d.Account("shop", "")
			p.check(err)
			if got := len(acc.Claims.SigningKeys); got != 3 {
				t.Errorf("stopped at write %d: got %d signing keys, want the account's own and two profiles", step, got)
			}
		})
	}
}

func TestApplyOnACluster(t *testing.T) {
	if testing.Short() {
		t.Skip("starts three servers")
	}
	t.Parallel()
	p := newPolicyDir(t)
	const policy = "profiles: {root: {admin: true}}\nstreams: {S: {subjects: s}, ONE: {subjects: o, replicas: 1}, TWO: {subjects: t, replicas: 2}}"
	p.apply(0, policy, "--yes")
	d, err := keydir.Open(p.dir)
	p.check(err)
	_, urls := cluster(t, d)
	p.apply(0, policy, "--yes --server "+urls, `^in force on 3 of 3 servers`)
	p.apply(0, policy, "--plan --server "+urls, `\Ashop: nothing to do, in force on 3 of 3 servers`)
	p.apply(3, policy, "--yes")
	next := strings.Replace(policy, "profiles: {", "profiles: {app: {publish: s}, ", 1)
	p.apply(0, next, "--yes --offline", "^no server was told")
	p.apply(3, next, "--plan --server "+urls, "a server does not hold the policy")
	p.apply(0, next, "--yes --server "+urls, `^in force on 3 of 3 servers`)
	js, err := connectWith(t, urls, p.mint("root")).JetStream()
	p.check(err)
	for name, want := range map[string]int{"S": 3, "ONE": 1, "TWO": 2} {
		info, err := js.StreamInfo(name)
		p.check(err)
		if info.Config.Replicas != want {
			t.Errorf("%s: got %d replicas, want %d", name, info.Config.Replicas, want)
		}
	}
}

func TestApplyFinishesAStoppedReturn(t *testing.T) {
	t.Parallel()
	const first, second = "profiles: {web: {publish: a}}", "profiles: {web: {publish: b}}"
	p := newPolicyDir(t)
	p.apply(0, first, "--yes")
	for step, more := 1, true; more; step++ {
		p.apply(0, second, "--yes")
		req := p.request(first)
		req.Returning = true
		more = p.stopIn(space.Target{Dir: p.dir}, req, step)
		p.apply(0, second, "--previous --yes")
		p.apply(0, first, "--plan", "nothing to do")
		p.apply(0, first, "--previous --plan", `^\+ web +publish b`)
	}
}
