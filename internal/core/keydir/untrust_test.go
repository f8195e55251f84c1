package keydir_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// An untrusted key is removed, and stays out if the other program pushes it again. The same holds for a key that the account does not have
// yet.
func TestUntrust(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name           string
		merged, pushed bool // whether the directory, or a server, already has the key
		diff           bool
	}{
		{"merged", true, true, true},
		{"on a server only", false, true, true},
		{"not there yet", false, false, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			d, a := account(t)
			key := public(t)
			add := func(after time.Duration) []string {
				return []string{rewritten(t, d, a, after, func(c *jwt.AccountClaims) { c.SigningKeys.Add(key) })}
			}
			s := declared()
			if tt.pushed {
				s.Held = add(time.Second)
			}
			if tt.merged {
				if _, _, err := d.EnsureAccount(s); err != nil {
					t.Fatal(err)
				}
			}
			s.Untrust = []string{key}
			gone := keydir.AccountPlan{Change: keydir.Update, Diff: []string{"signing_keys." + key + ": present → absent"}, Kept: []string{}}
			want := gone
			want.Diff = append(want.Diff, "tags.cotalctl-untrusted:"+strings.ToLower(key)+": absent → present")
			if !tt.diff {
				want.Change, want.Diff = keydir.None, []string{}
			}
			wantPlan(t, d, s, want)
			if _, _, err := d.EnsureAccount(s); err != nil {
				t.Fatal(err)
			}
			if !unchanged(t, d, s) {
				t.Error("run again: changed the directory")
			}
			s = declared()
			s.Held = add(time.Hour)
			if !tt.diff {
				want = gone
			}
			wantPlan(t, d, s, want)
		})
	}
}

func wantPlan(t *testing.T, d *keydir.Dir, s keydir.AccountSpec, want keydir.AccountPlan) {
	t.Helper()
	plan, err := d.PlanAccount(s)
	if diff := cmp.Diff(want, plan); err != nil || diff != "" {
		t.Errorf("plan: %v\n%s", err, diff)
	}
}

// Untrust refuses the directory's own signing key, and a key that the next command would add again.
func TestUntrustRefusals(t *testing.T) {
	t.Parallel()
	d, a := account(t)
	r, err := d.BeginRotation(declared())
	if err != nil {
		t.Fatal(err)
	}
	scope := jwt.NewUserScope()
	scope.Key, scope.Role = public(t), "agent"
	for key, want := range map[string]string{
		a.Signing: "signing key of this directory",
		r.New:     "signing key of this directory",
		a.Public:  "identity key",
		scope.Key: "scoped key of the space",
		"SAKEY":   "not a public signing key",
	} {
		s := declared()
		s.Rotation, s.Untrust = r, []string{key}
		s.Claims = func(c *jwt.AccountClaims) { c.SigningKeys.AddScopedSigner(scope) }
		before := tree(t, d.Path())
		if _, _, err := d.EnsureAccount(s); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		if diff := cmp.Diff(before, tree(t, d.Path())); diff != "" {
			t.Errorf("%s: a refusal changed the directory", want)
		}
	}
}
