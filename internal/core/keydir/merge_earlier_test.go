package keydir_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// A server applies a pushed JWT even if its date is older, so a program with a slow clock can change an account. A later revocation by the
// directory keeps that change.
func TestServerTakesEarlierJWT(t *testing.T) {
	t.Parallel()
	d, a := account(t)
	server := serve(t, d)
	creds, err := d.Creds("", "pusher")
	if err != nil {
		t.Fatal(err)
	}
	nc := connect(t, server, nats.UserCredentials(creds))
	for i, after := range []time.Duration{time.Hour, -time.Minute, -time.Minute} { // the last two fall in the same second
		theirs := rewritten(t, d, a, after, func(c *jwt.AccountClaims) { c.Limits.Conn = int64(7 + i) })
		answer, err := nc.Request("$SYS.REQ.CLAIMS.UPDATE", []byte(theirs), patience)
		if err != nil || !strings.Contains(string(answer.Data), "jwt updated") {
			t.Fatalf("update: %v", err)
		}
		held, err := server.LookupAccount(t.Context(), a.Public)
		if err != nil || held != theirs {
			t.Fatalf("%s after the directory's: %v; want the server to hold the JWT that came last", after, err)
		}
	}
}

// put returns a change that another program might make to an account.
func put(key string) func(*jwt.AccountClaims) {
	return func(c *jwt.AccountClaims) {
		c.Mappings = jwt.Mapping{"orders": {{Subject: "shop.orders"}}}
		c.SigningKeys.Add(key)
		c.Exports.Add(&jwt.Export{Subject: "theirs", Type: jwt.Service})
		c.Limits.Conn = 7
		c.RevokeAt("UTHEIRS", time.Unix(50, 0))
	}
}

// Another program's additions survive, regardless of the JWT's date and of how many JWTs the directory has written since.
func TestKeepsEarlier(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name   string
		after  time.Duration
		writes int // JWTs that the directory writes before it sees the other one
	}{
		{"a clock that is behind", -time.Minute, 0},
		{"the second of the directory's JWT", 0, 0},
		{"a second that the directory has used", 2 * time.Second, 3},
		{"more JWTs than are remembered", 2 * time.Second, 70},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			d, a := account(t)
			key := public(t)
			theirs := rewritten(t, d, a, tt.after, put(key))
			s := revoke(t, d, declared(), tt.writes)
			s.Held = []string{theirs}
			for range 2 {
				if _, _, err := d.EnsureAccount(s); err != nil {
					t.Fatal(err)
				}
			}
			plan, err := d.PlanAccount(s)
			want := keydir.AccountPlan{Change: keydir.None, Diff: []string{}, Kept: []string{"exports[service theirs]: added by another program",
				"limits.conn: added by another program", "mappings.orders: added by another program", "signing_keys." + key + ": added by another program",
				"revocations: 1 added by another program"}}
			if diff := cmp.Diff(want, plan); err != nil || diff != "" {
				t.Errorf("plan: %v\n%s", err, diff)
			}
		})
	}
}

// revoke makes the directory write an account's JWT several times, and returns the last spec.
func revoke(t *testing.T, d *keydir.Dir, s keydir.AccountSpec, times int) keydir.AccountSpec {
	t.Helper()
	was := s.Claims
	for i := range times {
		s.Claims = func(c *jwt.AccountClaims) {
			was(c)
			c.RevokeAt("UNEW", time.Unix(int64(300+i), 0))
		}
		next, _, err := d.EnsureAccount(s)
		if err != nil {
			t.Fatal(err)
		}
		s.Held = []string{next.JWT}
	}
	return s
}

// A server returns with a JWT so old that the directory has forgotten writing it. Merging it must not drop another program's claims or a
// revocation, nor bring back a removed signing key.
func TestStaleOwn(t *testing.T) {
	t.Parallel()
	d, _ := account(t)
	scope := jwt.NewUserScope()
	scope.Key, scope.Role = public(t), "agent"
	s := declared()
	s.Claims = func(c *jwt.AccountClaims) {
		declared().Claims(c)
		c.SigningKeys.AddScopedSigner(scope)
	}
	stale, _, err := d.EnsureAccount(s)
	if err != nil {
		t.Fatal(err)
	}
	theirs := public(t)
	s.Held = []string{rewritten(t, d, stale, time.Second, put(theirs))}
	s.Claims = func(c *jwt.AccountClaims) {
		declared().Claims(c)
		c.SigningKeys.Remove(scope.Key)
	}
	s = revoke(t, d, s, 70)
	before, err := d.Account("main", "")
	if err != nil {
		t.Fatal(err)
	}
	s.Held = []string{stale.JWT}
	after, _, err := d.EnsureAccount(s)
	if err != nil {
		t.Fatal(err)
	}
	after.Claims.ClaimsData = before.Claims.ClaimsData
	if diff := cmp.Diff(before.Claims.String(), after.Claims.String()); diff != "" {
		t.Error(diff)
	}
	if !before.Claims.SigningKeys.Contains(theirs) || before.Claims.SigningKeys.Contains(scope.Key) {
		t.Error("control: want the other program's key, and not the one that was removed")
	}
}

// Older releases did not note which JWTs they wrote, so an earlier JWT on a server may be the directory's own. Its additions are kept,
// except signing keys, which the directory may have removed.
func TestOldNotes(t *testing.T) {
	t.Parallel()
	for name, note := range map[string]string{
		"no note": "",
		"no digests": `{"others":["limits.subs"],"removed":["signing_keys.AOLD"],"since":1772366400,"known":[1772366400,1772366401],` +
			`"before":{"sha256":"00","since":1772366400}}`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d, a := account(t)
			file := filepath.Join(d.Path(), "spaces", "main", "account.jwt.merged")
			var err error
			if note == "" {
				err = os.Remove(file)
			} else {
				err = os.WriteFile(file, []byte(note), 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
			key := public(t)
			s := declared()
			s.Held = []string{rewritten(t, d, a, -time.Minute, put(key))}
			plan, err := d.PlanAccount(s)
			want := keydir.AccountPlan{Change: keydir.Update, Diff: []string{"signing_keys." + key + ": present → absent"}, Kept: []string{
				"exports[service theirs]: added by another program", "limits.conn: added by another program", "mappings.orders: added by another program",
				"revocations: 1 added by another program"}}
			if diff := cmp.Diff(want, plan); err != nil || diff != "" {
				t.Errorf("plan: %v\n%s", err, diff)
			}
			for range 2 {
				next, _, err := d.EnsureAccount(s)
				if err != nil || next.Claims.SigningKeys.Contains(key) || next.Claims.Limits.Conn != 7 {
					t.Errorf("%v; want the limit without the key", err)
				}
			}
		})
	}
}
