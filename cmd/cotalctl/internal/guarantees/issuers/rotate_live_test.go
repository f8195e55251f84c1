//go:build integration

package issuers

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestRotateSigningKeyLive checks that users of both keys work during a rotation, and that --remove-old locks out only those of the old
// key.
func TestRotateSigningKeyLive(t *testing.T) {
	t.Parallel()
	dir, _ := rig.Provisioned(t, "main")
	rig.Visit(t, dir, func(_ *keydir.Dir, url string) {
		rotate := func(want int, more ...string) string {
			t.Helper()
			out, _ := rig.Command(t, want, append([]string{"rotate", "signing-key", "--dir", dir, "--timeout", rig.Patience.String(), "-o", "json"}, more...)...)
			return out
		}
		old := rig.MintAgent(t, dir, "alice")
		oldConn, closed := rig.Watched(t, url, old)
		stray := unrecorded(t, dir, url)
		if rig.ReadPlan(t, rotate(0, "--plan")).Applied {
			t.Error("the plan was applied")
		}
		if !rig.ReadPlan(t, rotate(0)).Applied {
			t.Error("the rotation was not applied")
		}
		rig.WantServed(t, oldConn)
		rig.WantOnlyNone(t, rotate(0))
		rig.ReadPlan(t, rotate(3, "--remove-old"))
		rig.WantServed(t, oldConn)

		next := rig.MintAgent(t, dir, "alice")
		nextConn, _ := rig.Watched(t, url, next)
		removeUnrecorded(t, dir, stray, rotate)
		if rig.ReadPlan(t, rotate(0, "--remove-old", "--plan")).Applied {
			t.Error("the plan was applied")
		}
		rig.WantServed(t, oldConn)
		if !rig.ReadPlan(t, rotate(0, "--remove-old")).Applied {
			t.Error("the removal was not applied")
		}
		rig.WantClosed(t, url, old, closed)
		rig.WantServed(t, nextConn)
		rig.ConnectWith(t, url, next)
		rig.WantOnlyNone(t, rotate(0, "--remove-old"))
		plan, _ := rig.Command(t, 0, "provision", "space", "main", "--dir", dir, "--plan", "-o", "json")
		rig.WantOnlyNone(t, plan)
		rig.Command(t, 0, "doctor", "--dir", dir)
	})
	seeds, err := filepath.Glob(filepath.Join(dir, "keys", "keys", "A", "*", "*.nk"))
	if err != nil || len(seeds) != 6 { // identity and signing key of three accounts
		t.Errorf("got %d seeds (%v), want 6", len(seeds), err)
	}
}

// unrecorded connects a user that has the space's signature but was not minted, and so is on no record.
func unrecorded(t testing.TB, dir, url string) *nats.Conn {
	t.Helper()
	d, err := keydir.Open(dir)
	natstest.OK(t, err)
	cred := again(t, d, filepath.Join(dir, "creds", "doctor.creds"), time.Now().Unix())
	opts, err := connect.User(cred)
	natstest.OK(t, err)
	nc, err := nats.Connect(url, append(opts, nats.Timeout(rig.Patience), nats.NoReconnect())...)
	natstest.OK(t, err)
	t.Cleanup(nc.Close)
	return nc
}

// removeUnrecorded checks that an unrecorded user connected with the old key blocks --remove-old, and then revokes that user.
func removeUnrecorded(t testing.TB, dir string, stray *nats.Conn, rotate func(int, ...string) string) {
	t.Helper()
	user, _ := parsedCreds(t, filepath.Join(dir, "creds", "doctor.creds"))
	if out := rotate(3, "--remove-old"); !strings.Contains(out, "of user "+user.Subject) {
		t.Errorf("the plan does not name %s:\n%s", user.Subject, out)
	}
	rig.WantServed(t, stray)
	rig.Command(t, 0, "revoke", user.Subject, "--dir", dir, "--timeout", rig.Patience.String())
}

// TestRevokeLive checks that a revoked user is disconnected and refused while others stay. The same key works again only with a JWT issued
// in a later second.
func TestRevokeLive(t *testing.T) {
	t.Parallel()
	dir, _ := rig.Provisioned(t, "main")
	rig.Visit(t, dir, func(d *keydir.Dir, url string) {
		revoke := func(user string) string {
			t.Helper()
			out, _ := rig.Command(t, 0, "revoke", user, "--dir", dir, "--timeout", rig.Patience.String(), "-o", "json")
			return out
		}
		alice := rig.MintAgent(t, dir, "alice")
		bob := rig.MintAgent(t, dir, "bob")
		_, aliceClosed := rig.Watched(t, url, alice)
		bobConn, bobClosed := rig.Watched(t, url, bob)
		rig.ReadPlan(t, revoke(alice))
		rig.WantClosed(t, url, alice, aliceClosed)
		rig.WantServed(t, bobConn)
		rig.WantOnlyNone(t, revoke(alice))

		at := revokedAt(t, d, alice)
		for _, tt := range []struct {
			iat  int64
			want error
		}{{at, nats.ErrAuthorization}, {at + 1, nil}} {
			opts, err := connect.User(again(t, d, alice, tt.iat))
			natstest.OK(t, err)
			nc, err := natstest.Dial(url, append(opts, nats.MaxReconnects(0))...)
			if !errors.Is(err, tt.want) {
				t.Errorf("issued %d seconds after the revocation: got %v, want %v", tt.iat-at, err, tt.want)
			}
			if err == nil {
				nc.Close()
			}
		}

		user, _ := parsedCreds(t, bob)
		rig.ReadPlan(t, revoke(user.Subject))
		rig.WantClosed(t, url, bob, bobClosed)
		carol := rig.MintAgent(t, dir, "carol")
		_, carolClosed := rig.Watched(t, url, carol)
		rig.ReadPlan(t, revoke(jwt.All))
		dave := rig.MintAgent(t, dir, "dave") // waits for the next second
		rig.WantClosed(t, url, carol, carolClosed)
		rig.WantServed(t, rig.ConnectWith(t, url, dave))
		plan, _ := rig.Command(t, 0, "provision", "space", "main", "--dir", dir, "--plan", "-o", "json")
		rig.WantOnlyNone(t, plan)
	})
}

// TestRevokeFuture checks that a JWT issued in the future is revoked as of its issue time. It would survive a revocation as of now.
func TestRevokeFuture(t *testing.T) {
	t.Parallel()
	dir, _ := rig.Provisioned(t, "main")
	rig.Visit(t, dir, func(d *keydir.Dir, url string) {
		iat := time.Now().Add(time.Hour).Unix()
		alice := rig.MintAgent(t, dir, "alice")
		text, err := again(t, d, alice, iat).Creds()
		natstest.OK(t, err)
		file := filepath.Join(t.TempDir(), "future.creds")
		natstest.OK(t, os.WriteFile(file, text, 0o600))
		_, closed := rig.Watched(t, url, file)
		rig.Command(t, 0, "revoke", file, "--dir", dir, "--timeout", rig.Patience.String())
		rig.WantClosed(t, url, file, closed)
		if at := revokedAt(t, d, file); at != iat {
			t.Errorf("revoked at %d, want %d", at, iat)
		}
	})
}

func parsedCreds(t testing.TB, file string) (*jwt.UserClaims, []byte) {
	t.Helper()
	data, err := os.ReadFile(file)
	natstest.OK(t, err)
	token, err := nkeys.ParseDecoratedJWT(data)
	natstest.OK(t, err)
	claims, err := jwt.DecodeUserClaims(token)
	natstest.OK(t, err)
	key, err := nkeys.ParseDecoratedNKey(data)
	natstest.OK(t, err)
	seed, err := key.Seed()
	natstest.OK(t, err)
	return claims, seed
}

func revokedAt(t testing.TB, d *keydir.Dir, file string) int64 {
	t.Helper()
	claims, _ := parsedCreds(t, file)
	a, err := d.Account("main", "")
	natstest.OK(t, err)
	return a.Claims.Revocations[claims.Subject]
}

// again returns a credential for the same user with another issue time.
func again(t testing.TB, d *keydir.Dir, file string, iat int64) *mint.Credential {
	t.Helper()
	_, seed := parsedCreds(t, file)
	_, raw, err := nkeys.DecodeSeed(seed)
	natstest.OK(t, err)
	key, a, err := d.SigningKey("main", "")
	natstest.OK(t, err)
	defer key.Wipe()
	issuer, err := credential.IssuerFrom(key, a.Public)
	natstest.OK(t, err)
	cred, err := space.MintNone(issuer, raw, time.Unix(iat, 0))
	natstest.OK(t, err)
	return cred
}
