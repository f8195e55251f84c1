package keydir_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

func userKey(t *testing.T) string {
	t.Helper()
	key, err := nkeys.CreateUser()
	if err != nil {
		t.Fatal(err)
	}
	public, err := key.PublicKey()
	if err != nil {
		t.Fatal(err)
	}
	return public
}

// A revocation is dropped by the first change that comes a day after the user's last credential expired. If that expiry is unknown, it
// stays.
func TestRevocationsGo(t *testing.T) {
	t.Parallel()
	d := ensure(t, fresh(t))
	lock(t, d)
	names := map[string]string{jwt.All: "everybody"}
	at := start()
	revoke := func(users ...string) *keydir.Account {
		t.Helper()
		s := spec("main", "")
		s.Now = at
		s.Claims = func(c *jwt.AccountClaims) {
			for _, u := range users {
				c.RevokeAt(u, at)
			}
		}
		a, _, err := d.EnsureAccount(s)
		if err != nil {
			t.Fatal(err)
		}
		return a
	}
	revoked := func(a *keydir.Account) string {
		var out []string
		for user := range maps.Keys(a.Claims.Revocations) {
			out = append(out, names[user])
		}
		slices.Sort(out)
		return strings.Join(out, " ")
	}
	user := func(name string, expires ...time.Duration) string {
		t.Helper()
		key := userKey(t)
		names[key] = name
		var known []keydir.Issued
		for i, e := range expires {
			issued := keydir.Issued{User: key, Expires: at.Add(e).Unix()}
			if e == 0 {
				issued.Expires = 0
			}
			if i > 0 { // only the first is on record; the others are passed as known
				known = append(known, issued)
			} else if err := d.RecordIssued("main", at, issued); err != nil {
				t.Fatal(err)
			}
		}
		if err := d.RecordRevoked("main", []string{key}, known, at); err != nil {
			t.Fatal(err)
		}
		return key
	}
	old := userKey(t)
	names[old] = "old"
	revoke(old) // like a release that kept no record
	if err := d.RecordRevoked("main", []string{old}, []keydir.Issued{{User: old, Expires: at.Add(time.Hour).Unix()}}, at); err != nil {
		t.Fatal(err)
	}
	if err := d.RecordRevoked("main", []string{jwt.All}, nil, at); err != nil {
		t.Fatal(err)
	}
	revoke(old, jwt.All, user("hour", time.Hour), user("days", time.Hour, 48*time.Hour, time.Hour), user("unknown"),
		user("for ever", time.Hour, 0))
	for i, step := range []struct {
		after time.Duration
		want  string
	}{
		{25 * time.Hour, "days everybody for ever hour old unknown"},
		{25*time.Hour + time.Second, "days everybody for ever old unknown"},
		{72*time.Hour + time.Second, "everybody for ever old unknown"},
		{1e5 * time.Hour, "everybody for ever old unknown"},
	} {
		s := spec("main", "")
		s.Now = start().Add(step.after)
		limit := int64(jwt.NoLimit)
		s.Claims = func(c *jwt.AccountClaims) { c.Limits.Conn = limit }
		if i > 0 {
			limit = int64(i)
		}
		if plan, err := d.PlanAccount(s); err != nil || plan.Change != keydir.None {
			t.Errorf("after %s: %v, %v; want no change by an expiry alone", step.after, plan, err)
		}
		limit = int64(i + 1)
		a, _, err := d.EnsureAccount(s)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(step.want, revoked(a)); diff != "" {
			t.Errorf("after %s:\n%s", step.after, diff)
		}
	}
	at = start().Add(1e5 * time.Hour)
	user("next") // the file drops users that are no longer revoked
	if text := tree(t, d.Path())["spaces/main/revoked.json"]; text != "{}" {
		t.Errorf("record, got %s, want no user", text)
	}
}

// The revocations that "*" has replaced do not come back from a server's older JWT. A later one stays.
func TestCoveredRevocationsStayOut(t *testing.T) {
	t.Parallel()
	d := ensure(t, fresh(t))
	lock(t, d)
	now := start().Add(time.Hour)
	revoke := func(users jwt.RevocationList, held ...string) *keydir.Account {
		s := spec("main", "")
		s.Now, s.Held = now, held
		s.Claims = func(c *jwt.AccountClaims) { keydir.KeepRevocations(c, map[string]jwt.RevocationList{c.Subject: users}) }
		a, _, err := d.EnsureAccount(s)
		if err != nil {
			t.Fatal(err)
		}
		return a
	}
	want := jwt.RevocationList{userKey(t): now.Unix() + 1}
	many := maps.Clone(want)
	for range 40 {
		many[userKey(t)] = start().Unix()
	}
	want[jwt.All] = now.Unix()
	check := func(step, token string) {
		if diff := cmp.Diff(want, must.Get(jwt.DecodeAccountClaims(token)).Revocations); diff != "" {
			t.Errorf("%s: %s", step, diff)
		}
	}
	full := revoke(many)
	unseen := must.Get(d.RevokeOnly(full, []string{full.JWT}, jwt.RevocationList{userKey(t): start().Unix()}, now))
	ahead := must.Get(d.RevokeOnly(full, []string{full.JWT}, jwt.RevocationList{jwt.All: now.Add(time.Hour).Unix()}, now))
	if got := len(must.Get(jwt.DecodeAccountClaims(ahead)).Revocations); got != len(many)+1 {
		t.Errorf("with a * that can be lifted: got %d revocations, want %d", got, len(many)+1)
	}
	check("without the lock", must.Get(d.RevokeOnly(full, []string{full.JWT}, want, now)))
	small := revoke(want, full.JWT)
	check("revoked", small.JWT)
	check("from an outdated copy", must.Get(d.RevokeOnly(full, []string{small.JWT}, nil, now)))
	check("merged", revoke(nil, small.JWT, unseen).JWT)
	if err := d.Unpack("main", &keydir.Bundle{Accounts: map[string]string{"": full.JWT}}, true); err != nil {
		t.Fatal(err)
	}
	check("restored", must.Get(d.Account("main", "")).JWT)
	if err := d.RotateOperatorKeeping(now, seeded(9), []string{unseen}); err != nil {
		t.Fatal(err)
	}
	last := must.Get(d.Account("main", ""))
	check("with a new operator", last.JWT)
	for user := range many {
		if _, revoked := last.RevokedByKey(user); !revoked {
			t.Errorf("user %s is forgotten", user)
		}
	}
}
