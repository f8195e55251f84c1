//go:build integration

package root

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// handOut copies a file that apply wrote, as its holder would.
func (p policyDir) handOut(name string) string {
	p.Helper()
	text, err := os.ReadFile(filepath.Join(p.out(), name))
	p.check(err)
	file := filepath.Join(p.TempDir(), name)
	p.check(os.WriteFile(file, text, 0o600))
	return file
}

const chat = `profiles: {web: {params: {rooms: list}, publish: "chat.{rooms}.{user}"}}` + "\nusers:\n  web:\n"

func TestApplyKeepsListedUsers(t *testing.T) {
	t.Parallel()
	p := newPolicyDir(t)
	p.apply(0, chat+"    {alice: {rooms: [a, b]}, bob: {rooms: a}, Carol: {rooms: [a, b]}}", "--yes")
	alice, bob, carol := p.handOut("web.alice.creds"), p.handOut("web.bob.creds"), p.handOut("web.Carol.creds")
	visit(t, p.dir, func(_ *keydir.Dir, url string) {
		p.publishes(connectWith(t, url, alice), "chat.b.alice", "chat.a.bob")
		_, closed := watched(t, url, bob)
		untouched, _ := watched(t, url, carol)
		const next = chat + "    {alice: {rooms: a}, Carol: {rooms: [b, a]}}"
		p.apply(0, next, "--yes", `^ *- user web.bob: revoked$`, `^ *! user web.alice: .*its parameters changed$`, `^1 credential in`)
		wantClosed(t, url, bob, closed)
		wantRefused(t, url, alice)
		p.publishes(connectWith(t, url, p.handOut("web.alice.creds")), "chat.a.alice", "chat.b.alice")
		p.publishes(untouched, "chat.b.Carol", "chat.b.carol")

		// The old and the renewed credential both work, and --renew revokes both.
		p.check(os.RemoveAll(p.out()))
		p.apply(0, next, "--yes", `^ *\+ users web.Carol, web.alice: renewed`)
		renewed := p.handOut("web.Carol.creds")
		wantServed(t, untouched)
		wantServed(t, connectWith(t, url, renewed))
		p.apply(0, next, "--yes --renew web.Carol")
		wantRefused(t, url, carol)
		wantRefused(t, url, renewed)
	})
}

func TestApplyWithTheHoldersKey(t *testing.T) {
	t.Parallel()
	p := newPolicyDir(t)
	key, err := nkeys.CreateUser()
	p.check(err)
	public, err := key.PublicKey()
	p.check(err)
	p.apply(0, chat+"    alice: {rooms: a, key: "+public+"}", "--yes")
	visit(t, p.dir, func(_ *keydir.Dir, url string) {
		login := func(file string) (*nats.Conn, error) {
			token, err := os.ReadFile(file)
			return natstest.Dial(url, connect.Quiet(), nats.UserJWT(func() (string, error) { return string(token), err }, key.Sign))
		}
		old := p.handOut("web.alice.jwt")
		p.apply(0, chat+"    alice: {rooms: b, key: "+public+"}", "--yes")
		nc, err := login(p.handOut("web.alice.jwt"))
		p.check(err)
		defer nc.Close()
		p.publishes(nc, "chat.b.alice", "chat.a.alice")
		if nc, err := login(old); err == nil {
			nc.Close()
			t.Error("the JWT with the old room is still admitted")
		}
	})
	moved := chat + "    bob: {rooms: b, key: " + public + "}"
	p.apply(0, moved, "--yes --force")
	command(t, 1, "revoke", "web.alice", "--dir", p.dir)
	command(t, 0, "revoke", "web.bob", "--dir", p.dir)
	p.apply(3, strings.Replace(moved, "bob", "carol", 1), "--yes", "its key was revoked by hand as web.bob")
}

func TestApplyRenewsInTheLastThird(t *testing.T) {
	t.Parallel()
	p := newPolicyDir(t)
	const policy = "profiles: {web: {publish: day%d, expires: 30d}}\nusers: {web: [alice, bob]}"
	p.apply(0, fmt.Sprintf(policy, 0), "--yes")
	command(t, 0, "revoke", "web.bob", "--dir", p.dir)
	for _, tt := range []struct {
		day, revocations int
		renewed          []string
	}{{19, 1, nil}, {21, 1, []string{"web.alice"}}, {22, 1, nil}, {60, 0, []string{"web.alice"}}, {90, 0, []string{"web.alice"}}} {
		req := p.request(fmt.Sprintf(policy, tt.day)) // vary the policy: expired revocations are pruned only when the account changes
		req.Now = func() time.Time { return time.Now().AddDate(0, 0, tt.day) }
		r, err := space.Target{Dir: p.dir}.Plan(req)
		p.check(err)
		err = r.Apply()
		r.Close()
		p.check(err)
		var renewed []string
		for _, w := range r.Plan().Written {
			renewed = append(renewed, w.User)
		}
		if diff := cmp.Diff(tt.renewed, renewed); diff != "" {
			t.Errorf("day %d: %s", tt.day, diff)
		}
		d, _, err := space.OpenRecorded(p.dir, "shop")
		p.check(err)
		acc, err := d.Account("shop", "")
		p.check(err)
		if got := len(acc.Claims.Revocations); got != tt.revocations {
			t.Errorf("day %d: got %d revocations, want %d", tt.day, got, tt.revocations)
		}
	}
}

func TestRevokeByEitherName(t *testing.T) {
	t.Parallel()
	p := newPolicyDir(t)
	p.apply(0, `profiles: {web: {publish: "u.{site}.{user}"}}`+"\nusers: {web: {a: {site: s}, b: {site: s}, c: {site: s}}}", "--yes")
	visit(t, p.dir, func(_ *keydir.Dir, url string) {
		for user, name := range map[string]string{"a": "web.a", "b": "web.s.b"} {
			minted := p.mint("web", "--set", "site=s", "--set", "user="+user)
			command(t, 0, "revoke", name, "--dir", p.dir)
			wantRefused(t, url, minted)
			wantRefused(t, url, p.handOut("web."+user+".creds"))
		}
		wantServed(t, connectWith(t, url, p.handOut("web.c.creds")))
	})
}

func TestRevokeAfterAStoppedApply(t *testing.T) {
	t.Parallel()
	const next = chat + "    alice: {rooms: b}"
	for step, more := 1, true; more; step++ {
		p := newPolicyDir(t)
		p.apply(0, chat+"    alice: {rooms: a}", "--yes")
		more = p.stopAt(step, next)
		command(t, 0, "revoke", "web.alice", "--dir", p.dir)
		p.apply(0, next, "--yes", "^ *! user web.alice: revoked by hand")
	}
}

func TestGrantsChangeWhileUsersAreLeftOut(t *testing.T) {
	t.Parallel()
	p := newPolicyDir(t)
	for _, grants := range []string{"a", "[a, b]", "b"} {
		policy := "profiles: {" + fullProfile(grants) + "}"
		p.apply(0, policy, "--yes")
		p.apply(0, policy+"\nusers: {full: alice}", "--yes", "^1 credential in")
	}
}
