//go:build integration

package issuers

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestRevokeElsewhere revokes on an external cluster. Without --server that is refused. With it, every server drops the user, and another
// program's edits to the account survive.
func TestRevokeElsewhere(t *testing.T) {
	t.Parallel()
	dir, d := rig.Provisioned(t, "main")
	_, urls := rig.Cluster(t, d)
	on := []string{"--dir", dir, "--server", urls, "--timeout", rig.Patience.String()}
	rig.Command(t, 0, append([]string{"provision", "space", "main"}, on...)...)
	foreign := putForeign(t, d, urls)

	alice := rig.MintAgent(t, dir, "alice")
	var closed []<-chan struct{}
	for _, url := range strings.Split(urls, ",") {
		nc, end := rig.Watched(t, url, alice)
		rig.WantServed(t, nc)
		closed = append(closed, end)
	}
	out, stderr := rig.Command(t, 3, "revoke", alice, "--dir", dir)
	if out != "" || !strings.Contains(stderr, "these servers would not get the change: 127.0.0.1:") {
		t.Errorf("without a server: got %s%s, want the servers named", out, stderr)
	}
	rig.ConnectWith(t, urls, alice).Close() // control: alice can still connect

	out, _ = rig.Command(t, 0, append([]string{"revoke", alice}, on...)...)
	if !strings.HasSuffix(out, "\napplied on n1, n2, n3\n") {
		t.Errorf("got %s, want the servers in the last line", out)
	}
	for i, url := range strings.Split(urls, ",") {
		rig.WantClosed(t, url, alice, closed[i])
	}
	wantForeign(t, d, urls, foreign)
	rig.Command(t, 0, append([]string{"rotate", "signing-key"}, on...)...)
	wantForeign(t, d, urls, foreign)
	rig.Command(t, 0, append([]string{"provision", "space", "main"}, on...)...)
	wantForeign(t, d, urls, foreign)

	rig.Command(t, 0, "rotate", "signing-key", "--remove-old", "--abandon", "--dir", dir, "--offline")
	rig.Command(t, 0, "rotate", "signing-key", "--dir", dir, "--offline")
	_, stderr = rig.Command(t, 3, append([]string{"provision", "space", "main", "--plan"}, on...)...)
	if !strings.Contains(stderr, "do not have the new signing key of space main") {
		t.Errorf("a plan beside servers with the old key: got %s", stderr)
	}
	out, _ = rig.Command(t, 0, append([]string{"provision", "space", "main"}, on...)...)
	if !strings.Contains(out, "signing_keys") {
		t.Errorf("got %s, want the keys that the servers lacked", out)
	}
	wantForeign(t, d, urls, foreign)
	rig.ConnectWith(t, urls, rig.MintAgent(t, dir, "alice")).Close()

	out, _ = rig.Command(t, 0, append([]string{"revoke", foreign.Signer}, on...)...)
	if !strings.Contains(out, foreign.Signer) {
		t.Errorf("got %s, want the signing key that is taken out", out)
	}
	if held := heldAccount(t, d, urls); held.SigningKeys.Contains(foreign.Signer) || len(held.SigningKeys) == 0 {
		t.Errorf("the servers trust %v, want all but the key that was taken out", held.SigningKeys.Keys())
	}
}

// foreignParts are the account settings that another program with the operator's key has made.
type foreignParts struct {
	Mapping jwt.Mapping
	Signer  string
	Callout jwt.ExternalAuthorization
	Conns   int64
	Tags    jwt.TagList
}

func partsOf(c *jwt.AccountClaims, signer string) foreignParts {
	out := foreignParts{Mapping: c.Mappings, Callout: c.Authorization, Conns: c.Limits.Conn, Tags: c.Tags}
	out.Tags = slices.DeleteFunc(out.Tags, func(tag string) bool { return strings.HasPrefix(tag, "cotalctl-rev:") })
	if c.SigningKeys.Contains(signer) {
		out.Signer = signer
	}
	return out
}

// putForeign edits the space's account on the servers, as another program would.
func putForeign(t *testing.T, d *keydir.Dir, urls string) foreignParts {
	t.Helper()
	held := heldAccount(t, d, urls)
	public := func(key nkeys.KeyPair, err error) string {
		t.Helper()
		natstest.OK(t, err)
		name, err := key.PublicKey()
		natstest.OK(t, err)
		return name
	}
	signer := public(nkeys.CreateAccount())
	held.SigningKeys.Add(signer)
	held.Mappings = jwt.Mapping{"orders.new": {{Subject: "orders.created"}}}
	held.Limits.Conn = 500
	held.Tags.Add("team:payments")
	seeds, err := filepath.Glob(filepath.Join(d.Path(), "keys", "keys", "O", "*", "*.nk"))
	if err != nil || len(seeds) != 1 {
		t.Fatalf("operator keys: %v, %v", seeds, err)
	}
	seed, err := os.ReadFile(seeds[0])
	natstest.OK(t, err)
	operator, err := nkeys.FromSeed(bytes.TrimSpace(seed))
	natstest.OK(t, err)
	token, err := held.Encode(operator)
	natstest.OK(t, err)
	nc := asPusher(t, d, urls)
	natstest.OK(t, (&accounts.Link{Pusher: nc}).Push(rig.Bounded(t), token))
	return partsOf(held, signer)
}

// heldAccount returns the space's account from the servers, which must all agree.
func heldAccount(t *testing.T, d *keydir.Dir, urls string) *jwt.AccountClaims {
	t.Helper()
	a, err := d.Account("main", "")
	natstest.OK(t, err)
	versions, err := (&accounts.Link{Pusher: asPusher(t, d, urls)}).Read(rig.Bounded(t), a.Public)
	held := versions.All()
	if err != nil || len(held) != 1 {
		t.Fatalf("the servers hold %d accounts, %v, want one and the same", len(held), err)
	}
	claims, err := jwt.DecodeAccountClaims(held[0])
	natstest.OK(t, err)
	return claims
}

func wantForeign(t *testing.T, d *keydir.Dir, urls string, want foreignParts) {
	t.Helper()
	if diff := cmp.Diff(want, partsOf(heldAccount(t, d, urls), want.Signer)); diff != "" {
		t.Errorf("what others put into the account (-before +after):\n%s", diff)
	}
}

func asPusher(t *testing.T, d *keydir.Dir, urls string) *nats.Conn {
	return rig.ConnectWith(t, urls, natstest.Must(d.Creds("", "claims-pusher"))(t))
}
