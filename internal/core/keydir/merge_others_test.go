package keydir_test

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// operatorKey returns the operator's key, for signing as another program.
func operatorKey(t *testing.T, d *keydir.Dir) nkeys.KeyPair {
	t.Helper()
	key, err := nkeys.FromSeed([]byte(tree(t, d.Path())[operatorSeed(t, d.Path())]))
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// rewritten returns an account's JWT as changed by another program, dated the given time after the directory's.
func rewritten(t *testing.T, d *keydir.Dir, a *keydir.Account, after time.Duration, change func(*jwt.AccountClaims)) string {
	t.Helper()
	c, err := jwt.DecodeAccountClaims(a.JWT)
	if err != nil {
		t.Fatal(err)
	}
	change(c)
	token, err := keydir.SignAccount(c, operatorKey(t, d), time.Unix(a.Claims.IssuedAt, 0).Add(after))
	if err != nil {
		t.Fatal(err)
	}
	return token
}

// declared is the spec of an account with a contract's export and a revocation.
func declared() keydir.AccountSpec {
	s := spec("main", "")
	s.Claims = func(c *jwt.AccountClaims) {
		c.Exports.Add(&jwt.Export{Name: "row", Subject: "ours.>", Type: jwt.Stream, TokenReq: true})
		c.RevokeAt("UOURS", time.Unix(100, 0))
	}
	return s
}

// account returns a directory with one account of the spec declared.
func account(t *testing.T) (*keydir.Dir, *keydir.Account) {
	t.Helper()
	d := ensure(t, fresh(t))
	lock(t, d)
	a, _, err := d.EnsureAccount(declared())
	if err != nil {
		t.Fatal(err)
	}
	return d, a
}

// Another program's claims survive a change by the directory, and the plan lists them.
func TestKeepsOthers(t *testing.T) {
	t.Parallel()
	d, a := account(t)
	signer := public(t)
	for signer > a.Signing { // find a key that sorts first
		signer = public(t)
	}
	service, err := nkeys.CreateUser()
	if err != nil {
		t.Fatal(err)
	}
	serviceKey, err := service.PublicKey()
	if err != nil {
		t.Fatal(err)
	}
	put := func(c *jwt.AccountClaims) {
		c.Authorization.AuthUsers = jwt.StringList{serviceKey}
		c.Mappings = jwt.Mapping{"orders": {{Subject: "shop.orders"}}}
		c.SigningKeys.Add(signer)
		c.Limits.Conn = 7
		c.Description = "bill to 4711"
		c.Tags.Add("team:shop")
		c.RevokeAt("UTHEIRS", time.Unix(50, 0))
		c.RevokeAt("UOURS", time.Unix(200, 0))
		c.Exports.Add(&jwt.Export{Subject: "theirs", Type: jwt.Service})
		c.Exports[0].Revocations = jwt.RevocationList{"AIMPORTER": 5}
	}
	s := declared()
	s.Held = []string{"", rewritten(t, d, a, time.Hour, put), a.JWT}
	was := s.Claims
	s.Claims = func(c *jwt.AccountClaims) {
		was(c)
		c.RevokeAt("UNEW", time.Unix(300, 0))
	}
	plan, err := d.PlanAccount(s)
	want := keydir.AccountPlan{Change: keydir.Update, Diff: []string{"revocations.UNEW: absent → 1970-01-01T00:05:00Z"}, Kept: []string{
		"authorization.auth_users: added by another program", "description: added by another program", "exports[service theirs]: added by another program",
		"exports[stream ours.>].revocations: added by another program", "limits.conn: added by another program", "mappings.orders: added by another program",
		"signing_keys." + signer + ": added by another program", "tags.team:shop: added by another program", "revocations: 2 added by another program"}}
	if diff := cmp.Diff(want, plan); err != nil || diff != "" {
		t.Errorf("plan: %v\n%s", err, diff)
	}
	next, _, err := d.EnsureAccount(s)
	if err != nil {
		t.Fatal(err)
	}
	wantClaims, err := jwt.DecodeAccountClaims(a.JWT)
	if err != nil {
		t.Fatal(err)
	}
	put(wantClaims)
	wantClaims.RevokeAt("UNEW", time.Unix(300, 0))
	wantClaims.ClaimsData = next.Claims.ClaimsData
	if diff := cmp.Diff(wantClaims.String(), next.Claims.String()); diff != "" {
		t.Error(diff)
	}
	if next.Signing != a.Signing || next.PlainSigners() != 1 || next.Claims.IssuedAt != a.Claims.IssuedAt+3601 {
		t.Errorf("signing key %s of %d, iat %d; want %s alone, and the second after the other program's", next.Signing, next.PlainSigners(), next.Claims.IssuedAt, a.Signing)
	}
	for _, held := range [][]string{nil, s.Held, {next.JWT}} {
		if s.Held = held; !unchanged(t, d, s) {
			t.Errorf("run again with %d JWTs of servers: changed the directory", len(held))
		}
	}
}

// unchanged reports whether a run leaves every file of the directory as it is.
func unchanged(t *testing.T, d *keydir.Dir, s keydir.AccountSpec) bool {
	t.Helper()
	before := tree(t, d.Path())
	_, change, err := d.EnsureAccount(s)
	if err != nil {
		t.Fatal(err)
	}
	return change == keydir.None && cmp.Equal(before, tree(t, d.Path()))
}

// Each case has another program change claims that the directory also sets.
func TestMerge(t *testing.T) {
	t.Parallel()
	d, a := account(t)
	renamed := func(name string) func(*jwt.AccountClaims) {
		return func(c *jwt.AccountClaims) { c.Exports[0].Name = name }
	}
	files := tree(t, d.Path())
	for _, tt := range []struct {
		name     string
		others   func(*jwt.AccountClaims)
		ours     func(*jwt.AccountClaims) // applied after the declared claims
		diff     []string
		conflict []keydir.Conflict
	}{
		{name: "nothing"},
		{name: "brought back", others: func(c *jwt.AccountClaims) {
			c.Name, c.Limits.LeafNodeConn, c.Limits.Consumer, c.DefaultPermissions = "mine", -1, 5000, jwt.Permissions{}
			c.Exports, c.Revocations, c.SigningKeys = nil, nil, jwt.SigningKeys{}
		}, diff: []string{
			"default_permissions.pub.deny.>: absent → present", "default_permissions.sub.deny.>: absent → present",
			`exports[stream ours.>].name: absent → "row"`, `exports[stream ours.>].subject: absent → "ours.>"`,
			"exports[stream ours.>].token_req: absent → true", `exports[stream ours.>].type: absent → "stream"`,
			"limits.consumer: 5000 → 100000", "limits.leaf: -1 → absent", `name: "mine" → "main"`,
			"revocations.UOURS: absent → 1970-01-01T00:01:40Z", "signing_keys." + a.Signing + ": absent → present"}},
		{name: "an earlier revocation", others: func(c *jwt.AccountClaims) { c.Revocations["UOURS"] = 99 },
			diff: []string{"revocations.UOURS: 1970-01-01T00:01:39Z → 1970-01-01T00:01:40Z"}},
		{name: "a later revocation", others: func(c *jwt.AccountClaims) { c.Revocations["UOURS"] = 101 }},
		{name: "changed by us", ours: renamed("new"), diff: []string{`exports[stream ours.>].name: "row" → "new"`}},
		{name: "changed to the same", others: renamed("new"), ours: renamed("new")},
		{name: "changed by both", others: renamed("theirs"), ours: renamed("new"),
			conflict: []keydir.Conflict{{Path: "exports[stream ours.>].name", Last: `"row"`, Held: `"theirs"`, Next: `"new"`}}},
		{name: "a limit of both", others: func(c *jwt.AccountClaims) { c.Limits.Conn = 7 }, ours: func(c *jwt.AccountClaims) { c.Limits.Conn = 8 },
			conflict: []keydir.Conflict{{Path: "limits.conn", Last: "-1", Held: "7", Next: "8"}}},
		{name: "a limit of ours", ours: func(c *jwt.AccountClaims) { c.Limits.Conn = 8 }, diff: []string{"limits.conn: -1 → 8"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := declared()
			was := s.Claims
			s.Claims = func(c *jwt.AccountClaims) {
				if was(c); tt.ours != nil {
					tt.ours(c)
				}
			}
			if tt.others != nil {
				s.Held = []string{rewritten(t, d, a, time.Second, tt.others)}
			}
			plan, err := d.PlanAccount(s)
			var conflict *keydir.ConflictError
			if errors.As(err, &conflict) {
				if diff := cmp.Diff(tt.conflict, conflict.Conflicts); diff != "" || exit.HintOf(err) == "" {
					t.Errorf("conflicts, with the hint %q:\n%s", exit.HintOf(err), diff)
				}
				if _, _, err := d.EnsureAccount(s); !errors.As(err, &conflict) {
					t.Errorf("got %v, want a refusal", err)
				}
				if diff := cmp.Diff(files, tree(t, d.Path())); diff != "" {
					t.Error("a refusal changed the directory")
				}
				return
			}
			if diff := cmp.Diff(append([]string{}, tt.diff...), plan.Diff); err != nil || tt.conflict != nil || diff != "" {
				t.Errorf("%v, want conflicts %v\n%s", err, tt.conflict, diff)
			}
		})
	}
}

// If only another program changed the account, the directory adopts its JWT unchanged, and keeps even unknown claims from then on.
func TestAdopts(t *testing.T) {
	t.Parallel()
	d, a := account(t)
	parts := strings.Split(rewritten(t, d, a, 0, func(c *jwt.AccountClaims) { c.Limits.Conn = 7 }), ".") // dated the same second
	text, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err != nil {
		t.Fatal(err)
	}
	const unknown = `"nats":{"zones":{"a":[1,2]},"flag":{},`
	body := parts[0] + "." + base64.RawURLEncoding.EncodeToString([]byte(strings.Replace(string(text), `"nats":{`, unknown, 1)))
	sig, err := operatorKey(t, d).Sign([]byte(body))
	if err != nil {
		t.Fatal(err)
	}
	s := declared()
	s.Held = []string{body + "." + base64.RawURLEncoding.EncodeToString(sig)}
	plan, err := d.PlanAccount(s)
	want := keydir.AccountPlan{Change: keydir.None, Diff: []string{}, Adopt: true,
		Kept: []string{"flag: added by another program", "limits.conn: added by another program", "zones.a: added by another program"}}
	if diff := cmp.Diff(want, plan); err != nil || diff != "" {
		t.Errorf("plan: %v\n%s", err, diff)
	}
	next, change, err := d.EnsureAccount(s)
	if err != nil || change != keydir.None || next.JWT != s.Held[0] {
		t.Fatalf("%s, %v; want no change but the JWT of the servers", change, err)
	}
	if !unchanged(t, d, s) {
		t.Error("run again: changed the directory")
	}
	s.Claims, s.Held = nil, []string{next.JWT}
	if next, _, err = d.EnsureAccount(s); err != nil {
		t.Fatal(err)
	}
	if text, err = base64.RawURLEncoding.DecodeString(strings.Split(next.JWT, ".")[1]); err != nil {
		t.Fatal(err)
	}
	if got := string(text); !strings.Contains(got, `"zones":{"a":[1,2]}`) || !strings.Contains(got, `"flag":{}`) || len(next.Claims.Exports) != 0 {
		t.Errorf("got %s, want both unknown claims and no export", got)
	}
	if err := d.RotateOperator(s.Now, rand.Reader); err != nil {
		t.Fatal(err)
	}
	if next, err = d.Account(next.Space, next.Account); err != nil {
		t.Fatal(err)
	}
	var claims struct {
		Nats struct{ Zones map[string][]int }
	}
	if err := keydir.Payload(next.JWT, &claims); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(map[string][]int{"a": {1, 2}}, claims.Nats.Zones); diff != "" {
		t.Errorf("the unknown claim under a new operator (-want +got):\n%s", diff)
	}
}

// A token that is not this account's JWT from this operator is refused and not printed.
func TestHeldIsChecked(t *testing.T) {
	t.Parallel()
	d, a := account(t)
	stranger, err := nkeys.CreateOperator()
	if err != nil {
		t.Fatal(err)
	}
	foreign, err := keydir.SignAccount(a.Claims, stranger, start().Add(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	for want, held := range map[string]string{
		"is signed by O":   foreign,
		"is for account A": rewritten(t, d, a, time.Hour, func(c *jwt.AccountClaims) { c.Subject = public(t) }),
		"signature":        a.JWT[:len(a.JWT)-4] + "AAAA",
		"3 chunks":         "nonsense",
	} {
		s := declared()
		s.Held = []string{held}
		_, err := d.PlanAccount(s)
		if err == nil || !strings.Contains(err.Error(), want) || exit.HintOf(err) == "" || strings.Contains(err.Error(), held) {
			t.Errorf("got %v, want %q and a hint", err, want)
		}
	}
}

// Without a merge state, all claims count as the directory's own, and the consumer limit is added without a conflict.
func TestOldDirectory(t *testing.T) {
	t.Parallel()
	d, a := account(t)
	file := filepath.Join(d.Path(), "spaces", "main", "account.jwt")
	if err := os.Remove(file + ".merged"); err != nil {
		t.Fatal(err)
	}
	old := rewritten(t, d, a, time.Second, func(c *jwt.AccountClaims) {
		c.Limits.Consumer = jwt.NoLimit
		c.Mappings = jwt.Mapping{"orders": {{Subject: "shop.orders"}}}
	})
	if err := os.WriteFile(file, []byte(old), 0o600); err != nil {
		t.Fatal(err)
	}
	was, err := d.Account("main", "")
	if err != nil {
		t.Fatal(err)
	}
	s := declared()
	s.Held = []string{rewritten(t, d, was, time.Second, func(c *jwt.AccountClaims) { c.Limits.Consumer, c.Limits.Conn = 5000, 7 })}
	plan, err := d.PlanAccount(s)
	want := keydir.AccountPlan{Change: keydir.Update, Kept: []string{"limits.conn: added by another program"},
		Diff: []string{"limits.consumer: 5000 → 100000", `mappings.orders.0.subject: "shop.orders" → absent`}}
	if diff := cmp.Diff(want, plan); err != nil || diff != "" {
		t.Errorf("%v\n%s", err, diff)
	}
}

// After a kill at any write, the next command still knows which writer owns each entry.
func TestMergeConverges(t *testing.T) {
	t.Parallel()
	kills := 0
	for kill := 1; ; kill++ {
		d, a := account(t)
		key := public(t)
		s := spec("main", "") // the contract no longer has the export
		s.Held = []string{rewritten(t, d, a, time.Second, func(c *jwt.AccountClaims) {
			c.SigningKeys.Add(key)
			c.Exports.Add(&jwt.Export{Subject: "theirs", Type: jwt.Service})
		})}
		writes := 0
		d.Observe(func(string) error {
			if writes++; writes == kill {
				return errKilled
			}
			return nil
		})
		_, _, err := d.EnsureAccount(s)
		if err == nil {
			break
		}
		if !errors.Is(err, errKilled) {
			t.Fatal(err)
		}
		kills++
		d.Observe(nil)
		got, err := d.Account("main", "")
		if err != nil || got.Signing != a.Signing {
			t.Fatalf("killed after write %d: %v, signing key %s, want %s", kill, err, got.Signing, a.Signing)
		}
		s.Held = append(s.Held, got.JWT)
		if _, _, err = d.EnsureAccount(s); err != nil {
			t.Fatal(err)
		}
		plan, err := d.PlanAccount(s)
		want := keydir.AccountPlan{Change: keydir.None, Diff: []string{},
			Kept: []string{"exports[service theirs]: added by another program", "signing_keys." + key + ": added by another program"}}
		if diff := cmp.Diff(want, plan); err != nil || diff != "" {
			t.Errorf("killed after write %d: %v\n%s", kill, err, diff)
		}
	}
	if kills != 2 { // the writes are the note and the JWT
		t.Errorf("got %d kills, want 2", kills)
	}
}

// An oversized JWT is refused before any file is written, also for a new account.
func TestTooLarge(t *testing.T) {
	t.Parallel()
	d, _ := account(t)
	before := tree(t, d.Path())
	for _, space := range []string{"main", "new"} {
		s := spec(space, "")
		s.MaxJWT = 300
		if _, _, err := d.EnsureAccount(s); !errors.Is(err, keydir.ErrTooLarge) || exit.HintOf(err) == "" {
			t.Errorf("%s: got %v, want %v with a hint", space, err, keydir.ErrTooLarge)
		}
	}
	if diff := cmp.Diff(before, tree(t, d.Path())); diff != "" {
		t.Error("a refusal changed the directory")
	}
	s := declared()
	s.Now = start().Add(time.Hour)
	s.Claims = func(c *jwt.AccountClaims) {
		declared().Claims(c)
		c.Exports[0].Name = "ROW"
	}
	a, _, err := d.EnsureAccount(s) // the first change adds the revision tag
	if err != nil {
		t.Fatal(err)
	}
	s.Claims = declared().Claims
	s.MaxJWT = len(a.JWT) - 1
	if _, err := d.PlanAccount(s); !errors.Is(err, keydir.ErrTooLarge) {
		t.Errorf("one byte too many: got %v", err)
	}
	s.MaxJWT = len(a.JWT)
	next, _, err := d.EnsureAccount(s)
	if err != nil || len(next.JWT) != len(a.JWT) {
		t.Fatalf("control: %v", err)
	}
	if slices.Contains([]string{a.JWT}, next.JWT) {
		t.Error("control: the account did not change")
	}
}

// Another program cannot bring back a removed signing key from an older copy of the account, or keep it by changing its scope.
func TestRemovedKeyStaysOut(t *testing.T) {
	t.Parallel()
	d, a := account(t)
	scope := jwt.NewUserScope()
	scope.Key, scope.Role = public(t), "agent"
	s := declared()
	s.Claims = func(c *jwt.AccountClaims) {
		declared().Claims(c)
		c.SigningKeys.AddScopedSigner(scope)
	}
	scoped, _, err := d.EnsureAccount(s)
	if err != nil {
		t.Fatal(err)
	}
	older := func(after time.Duration) string {
		return rewritten(t, d, scoped, after, func(c *jwt.AccountClaims) {
			changed := *scope
			changed.Role = "theirs"
			c.SigningKeys.AddScopedSigner(&changed)
			c.Limits.Conn = 7
		})
	}
	removed := declared()
	removed.Claims = func(c *jwt.AccountClaims) {
		declared().Claims(c)
		c.SigningKeys.Remove(scope.Key)
	}
	removed.Held = []string{older(time.Second)}
	for range 2 {
		next, change, err := d.EnsureAccount(removed)
		if err != nil || change != keydir.Update {
			t.Fatalf("%s, %v; want an update", change, err)
		}
		if next.Claims.SigningKeys.Contains(scope.Key) || next.Claims.Limits.Conn != 7 || next.Signing != a.Signing {
			t.Errorf("signing keys %v and %d connections, want the key gone and 7", signers(next), next.Claims.Limits.Conn)
		}
		removed = declared()
		removed.Held = []string{next.JWT, older(time.Hour)}
	}
}

// Another program's JWT is merged even after the directory wrote later ones offline. The directory's own earlier JWT changes nothing.
func TestOffline(t *testing.T) {
	t.Parallel()
	d, a := account(t)
	theirs := rewritten(t, d, a, time.Second, func(c *jwt.AccountClaims) { c.Limits.Conn = 7 })
	s := declared()
	for i := range 3 {
		s.Now = start().Add(time.Duration(i+1) * time.Hour)
		s.Claims = func(c *jwt.AccountClaims) {
			declared().Claims(c)
			c.Exports[0].Name = fmt.Sprint("row ", i)
		}
		if _, _, err := d.EnsureAccount(s); err != nil {
			t.Fatal(err)
		}
	}
	s.Held = []string{a.JWT}
	if !unchanged(t, d, s) {
		t.Error("an earlier JWT of the directory changed it")
	}
	s.Held = []string{a.JWT, theirs}
	plan, err := d.PlanAccount(s)
	want := keydir.AccountPlan{Change: keydir.Update, Diff: []string{`exports[stream ours.>].name: "row" → "row 2"`}, Kept: []string{"limits.conn: added by another program"}}
	if diff := cmp.Diff(want, plan); err != nil || diff != "" {
		t.Errorf("plan: %v\n%s", err, diff)
	}
	if next, _, err := d.EnsureAccount(s); err != nil || next.Claims.Limits.Conn != 7 || next.Claims.IssuedAt <= s.Now.Unix() {
		t.Errorf("%v; want their limit in a JWT later than all before", err)
	}
	if !unchanged(t, d, s) {
		t.Error("run again before the push: changed the directory")
	}
}
