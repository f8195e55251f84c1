//go:build integration

package changes

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/apply/spacedir"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const chat = `profiles: {web: {params: {rooms: list}, publish: "chat.{rooms}.{user}"}}` + "\nusers:\n  web:\n"

func TestApplyKeepsListedUsers(t *testing.T) {
	t.Parallel()
	p := rig.NewPolicyDir(t)
	p.Apply(0, chat+"    {alice: {rooms: [a, b]}, bob: {rooms: a}, Carol: {rooms: [a, b]}}", "--yes")
	alice := p.HandOut("web.alice.creds")
	bob := p.HandOut("web.bob.creds")
	carol := p.HandOut("web.Carol.creds")
	rig.Visit(t, p.Dir, func(_ *keydir.Dir, url string) {
		p.Publishes(rig.ConnectWith(t, url, alice), "chat.b.alice", "chat.a.bob")
		_, closed := rig.Watched(t, url, bob)
		untouched, _ := rig.Watched(t, url, carol)
		const next = chat + "    {alice: {rooms: a}, Carol: {rooms: [b, a]}}"
		p.Apply(0, next, "--yes", `^ *- user web.bob: revoked$`, `^ *! user web.alice: .*its parameters changed$`, `^1 credential in`)
		rig.WantClosed(t, url, bob, closed)
		rig.WantRefused(t, url, alice)
		p.Publishes(rig.ConnectWith(t, url, p.HandOut("web.alice.creds")), "chat.a.alice", "chat.b.alice")
		p.Publishes(untouched, "chat.b.Carol", "chat.b.carol")

		// The old and the renewed credential both work, and --renew revokes both.
		p.Check(os.RemoveAll(p.Out()))
		p.Apply(0, next, "--yes", `^ *\+ users web.Carol, web.alice: renewed`)
		renewed := p.HandOut("web.Carol.creds")
		rig.WantServed(t, untouched)
		rig.WantServed(t, rig.ConnectWith(t, url, renewed))
		p.Apply(0, next, "--yes --renew web.Carol")
		rig.WantRefused(t, url, carol)
		rig.WantRefused(t, url, renewed)
	})
}

func TestApplyWithTheHoldersKey(t *testing.T) {
	t.Parallel()
	p := rig.NewPolicyDir(t)
	key, err := nkeys.CreateUser()
	p.Check(err)
	public, err := key.PublicKey()
	p.Check(err)
	p.Apply(0, chat+"    alice: {rooms: a, key: "+public+"}", "--yes")
	rig.Visit(t, p.Dir, func(_ *keydir.Dir, url string) {
		login := func(file string) (*nats.Conn, error) {
			token, err := os.ReadFile(file)
			return natstest.Dial(url, connect.Quiet(), nats.UserJWT(func() (string, error) { return string(token), err }, key.Sign))
		}
		old := p.HandOut("web.alice.jwt")
		p.Apply(0, chat+"    alice: {rooms: b, key: "+public+"}", "--yes")
		nc, err := login(p.HandOut("web.alice.jwt"))
		p.Check(err)
		defer nc.Close()
		p.Publishes(nc, "chat.b.alice", "chat.a.alice")
		if nc, err := login(old); err == nil {
			nc.Close()
			t.Error("the JWT with the old room is still admitted")
		}
	})
	moved := chat + "    bob: {rooms: b, key: " + public + "}"
	p.Apply(0, moved, "--yes --force")
	rig.Command(t, 1, "revoke", "web.alice", "--dir", p.Dir)
	rig.Command(t, 0, "revoke", "web.bob", "--dir", p.Dir)
	p.Apply(3, strings.Replace(moved, "bob", "carol", 1), "--yes", "its key was revoked by hand as web.bob")
}

func TestApplyRenewsInTheLastThird(t *testing.T) {
	t.Parallel()
	p := rig.NewPolicyDir(t)
	const policy = "profiles: {web: {publish: day%d, expires: 30d}}\nusers: {web: [alice, bob]}"
	p.Apply(0, fmt.Sprintf(policy, 0), "--yes")
	rig.Command(t, 0, "revoke", "web.bob", "--dir", p.Dir)
	for _, tt := range []struct {
		day, revocations int
		renewed          []string
	}{{19, 1, nil}, {21, 1, []string{"web.alice"}}, {22, 1, nil}, {60, 0, []string{"web.alice"}}, {90, 0, []string{"web.alice"}}} {
		req := p.Request(fmt.Sprintf(policy, tt.day)) // vary the policy: expired revocations are pruned only when the account changes
		req.Now = func() time.Time { return time.Now().AddDate(0, 0, tt.day) }
		r, err := spacedir.Target{Dir: p.Dir}.Plan(req)
		p.Check(err)
		err = r.Apply()
		r.Close()
		p.Check(err)
		var renewed []string
		for _, w := range r.Plan().Written {
			renewed = append(renewed, w.User)
		}
		if diff := cmp.Diff(tt.renewed, renewed); diff != "" {
			t.Errorf("day %d: %s", tt.day, diff)
		}
		d, _, err := record.Open(p.Dir, "shop")
		p.Check(err)
		acc, err := d.Account("shop", "")
		p.Check(err)
		if got := len(acc.Claims.Revocations); got != tt.revocations {
			t.Errorf("day %d: got %d revocations, want %d", tt.day, got, tt.revocations)
		}
	}
}

func TestRevokeByEitherName(t *testing.T) {
	t.Parallel()
	p := rig.NewPolicyDir(t)
	p.Apply(0, `profiles: {web: {publish: "u.{site}.{user}"}}`+"\nusers: {web: {a: {site: s}, b: {site: s}, c: {site: s}}}", "--yes")
	rig.Visit(t, p.Dir, func(_ *keydir.Dir, url string) {
		for user, name := range map[string]string{"a": "web.a", "b": "web.s.b"} {
			minted := p.Mint("web", "--set", "site=s", "--set", "user="+user)
			rig.Command(t, 0, "revoke", name, "--dir", p.Dir)
			rig.WantRefused(t, url, minted)
			rig.WantRefused(t, url, p.HandOut("web."+user+".creds"))
		}
		rig.WantServed(t, rig.ConnectWith(t, url, p.HandOut("web.c.creds")))
	})
}

func TestRevokeAfterAStoppedApply(t *testing.T) {
	t.Parallel()
	const next = chat + "    alice: {rooms: b}"
	for step, more := 1, true; more; step++ {
		p := rig.NewPolicyDir(t)
		p.Apply(0, chat+"    alice: {rooms: a}", "--yes")
		more = stopAt(p, step, next)
		rig.Command(t, 0, "revoke", "web.alice", "--dir", p.Dir)
		p.Apply(0, next, "--yes", "^ *! user web.alice: revoked by hand")
	}
}

func TestGrantsChangeWhileUsersAreLeftOut(t *testing.T) {
	t.Parallel()
	p := rig.NewPolicyDir(t)
	for _, grants := range []string{"a", "[a, b]", "b"} {
		policy := "profiles: {" + rig.FullProfile(grants) + "}"
		p.Apply(0, policy, "--yes")
		p.Apply(0, policy+"\nusers: {full: alice}", "--yes", "^1 credential in")
	}
}
