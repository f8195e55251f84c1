package keydir_test

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func onDay(n int) time.Time { return start().AddDate(0, 0, n) }

// mintExpiring signs a system user for 30 days, with an inbox of its own.
func mintExpiring(s keydir.SystemIssuer) (map[string][]byte, error) {
	user, err := nkeys.CreateUser()
	if err != nil {
		return nil, err
	}
	public, _ := user.PublicKey() // a new key has both halves
	seed, _ := user.Seed()
	c := jwt.NewUserClaims(public)
	c.IssuerAccount, c.Expires = s.Account, onDay(30).Unix()
	c.Pub.Allow, c.Sub.Allow = []string{"$SYS.REQ.SERVER.PING"}, []string{"_INBOX_" + public + ".>"}
	token, err := keydir.SignUser(c, s.Key, start())
	if err != nil {
		return nil, err
	}
	file, err := jwt.FormatUserConfig(token, seed)
	return map[string][]byte{"doctor": file}, err
}

func expiring(t *testing.T) *keydir.Dir {
	t.Helper()
	d, _, err := keydir.Ensure(t.Context(), fresh(t), keydir.Options{Now: start(), Rand: rand.Reader, MintSystem: mintExpiring})
	natstest.OK(t, err)
	lock(t, d)
	return d
}

// systemUsersOf returns the claims of the doctor's credential and of the rescue credential.
func systemUsersOf(t *testing.T, d *keydir.Dir) (doctor, rescue *jwt.UserClaims) {
	t.Helper()
	return userOf(t, filepath.Join(d.Path(), "creds", "doctor.creds")), userOf(t, filepath.Join(d.Path(), "rescue.creds"))
}

// renewOn renews a directory against the servers' JWT, and returns their next one.
func renewOn(t *testing.T, d *keydir.Dir, held string, now time.Time) string {
	t.Helper()
	r := natstest.Must(d.DraftRenewal([]string{held}, now, rand.Reader))(t)
	natstest.OK(t, d.CommitRenewal(r))
	return r.JWT
}

func TestSystemDue(t *testing.T) {
	t.Parallel()
	d := expiring(t)
	for _, c := range []struct {
		at   time.Time
		want [2]bool // creds/, rescue.creds
	}{
		{start(), [2]bool{}},
		{onDay(15).Add(-time.Second), [2]bool{}},
		{onDay(15), [2]bool{true, false}},
		{onDay(912), [2]bool{true, false}},
		{onDay(913), [2]bool{true, true}},
	} {
		creds, rescue := d.SystemDue(c.at)
		if diff := cmp.Diff(c.want, [2]bool{creds, rescue}); diff != "" {
			t.Errorf("at %s (-want +got):\n%s", c.at, diff)
		}
	}
}

// A renewed credential has the same permissions and lifetime, but a new key and inbox.
func TestRenewalKeepsTheClaims(t *testing.T) {
	t.Parallel()
	d := expiring(t)
	old, _ := systemUsersOf(t, d)
	before := shape(tree(t, d.Path()))
	renewOn(t, d, "", onDay(20))
	got, _ := systemUsersOf(t, d)
	want := old.User
	want.Sub.Allow = []string{"_INBOX_" + got.Subject + ".>"}
	if diff := cmp.Diff(want, got.User); diff != "" {
		t.Errorf("claims (-want +got):\n%s", diff)
	}
	if got.Subject == old.Subject || got.Issuer == old.Issuer || got.Expires != onDay(50).Unix() {
		t.Errorf("got user %s of %s until %d, want new keys and day 50", got.Subject, got.Issuer, got.Expires)
	}
	after := slices.DeleteFunc(shape(tree(t, d.Path())), func(name string) bool { return name == "server.conf" })
	if diff := cmp.Diff(before, after); diff != "" {
		t.Errorf("files, among which no new seed may be (-before +after):\n%s", diff)
	}
}

// Two copies of a directory renew for twelve years. A signing key stays while any credential of it is valid, and then leaves with its tag.
func TestRenewalRemovesOnlyExpiredKeys(t *testing.T) {
	t.Parallel()
	first := expiring(t)
	path := fresh(t)
	natstest.OK(t, os.MkdirAll(path, 0o700))
	for rel, text := range tree(t, first.Path()) {
		natstest.OK(t, os.MkdirAll(filepath.Dir(filepath.Join(path, rel)), 0o700))
		natstest.OK(t, os.WriteFile(filepath.Join(path, rel), []byte(text), 0o600))
	}
	second := open(t, path)
	lock(t, second)
	needed := map[string]int64{} // the last expiry, by signing key
	note := func(d *keydir.Dir) {
		doctor, rescue := systemUsersOf(t, d)
		for _, c := range []*jwt.UserClaims{doctor, rescue} {
			needed[c.Issuer] = max(needed[c.Issuer], c.Expires)
		}
	}
	note(first)
	held, day := "", 0
	for i := 0; day < 12*365; i++ {
		day += []int{15, 8, 16, 29, 1, 400}[i%6]
		d, now := []*keydir.Dir{first, second, first, first, second}[i%5], onDay(day)
		held = renewOn(t, d, held, now)
		note(d)
		if creds, rescue := d.SystemDue(now); creds || rescue {
			t.Fatalf("day %d: still due: creds/ %v, rescue.creds %v", day, creds, rescue)
		}
		var want []string
		for key, until := range needed {
			if until >= now.AddDate(0, 0, -1).Unix() { // a server's clock may be behind
				want = append(want, key)
			}
		}
		got := d.SystemSigners()
		if diff := cmp.Diff(slices.Sorted(slices.Values(want)), slices.Sorted(slices.Values(got))); diff != "" {
			t.Fatalf("day %d: signing keys (-want +got):\n%s", day, diff)
		}
		if tags := d.SystemClaims().Tags; len(tags) > len(got) {
			t.Fatalf("day %d: got the tags %q for %d keys", day, tags, len(got))
		}
	}
}

// A server returns a JWT that it has stored but not installed. A renewal must not sign its claims.
func TestRenewalIgnoresOtherOperators(t *testing.T) {
	t.Parallel()
	d := expiring(t)
	for name, c := range map[string]struct {
		signer nkeys.KeyPair
		kept   bool
	}{
		"own":   {operatorKey(t, d), true},
		"other": {natstest.Must(nkeys.CreateOperator())(t), false},
	} {
		key := natstest.Must(natstest.Must(nkeys.CreateAccount())(t).PublicKey())(t)
		claims := d.SystemClaims()
		claims.SigningKeys.Add(key)
		held := natstest.Must(keydir.SignAccount(claims, c.signer, onDay(1)))(t)
		r := natstest.Must(d.DraftRenewal([]string{held}, onDay(20), rand.Reader))(t)
		if got := keydir.ListsSigningKey(r.JWT, key); got != c.kept {
			t.Errorf("a key that the %s operator added: kept is %v, want %v", name, got, c.kept)
		}
	}
}
