//go:build integration

package compile_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/probe"
)

// permissionsOf returns the minimized permissions that the server reports for a connection.
func permissionsOf(t *testing.T, r *natstest.Raw) [4][]string {
	t.Helper()
	r.Do(natstest.SubOp(probeInbox, "", "probe"))
	p, err := probe.PermissionsOf(r.Conn, probeInbox)
	if p == nil {
		t.Fatalf("the broker told no permissions: %v", err)
	}
	var grants []compile.Grant
	for i, list := range [][]string{p.Pub.Allow, p.Pub.Deny, p.Sub.Allow, p.Sub.Deny} {
		for _, text := range list {
			e, err := subject.ParseEntry(text)
			if err != nil {
				t.Fatal(err)
			}
			grants = append(grants, compile.Grant{Deny: i%2 == 1, Dir: []compile.Dir{compile.Pub, compile.Sub}[i/2], Entry: e})
		}
	}
	pub, sub := compile.Minimize(grants)
	return [4][]string{entryTexts(pub.Allow), entryTexts(pub.Deny), entryTexts(sub.Allow), entryTexts(sub.Deny)}
}

const (
	userInfo   = probe.UserInfo
	probeInbox = "_INBOX.probe"
)

// TestTemplatesOnTheBroker connects with the flattened and the scoped credential of one principal. The server must give both the same
// permissions and the same decisions on every operation near their entries.
func TestTemplatesOnTheBroker(t *testing.T) {
	t.Parallel()
	c := embedded(t)
	s := natstest.Start(t)
	identity := s.Account.PublicKey()
	var ops, views int
	counts := map[string]*tally{}
	for _, topology := range c.Topologies {
		user, err := nkeys.CreateUser()
		if err != nil {
			t.Fatal(err)
		}
		public, _ := user.PublicKey()
		seed, _ := user.Seed()
		templateCases(t, c, topology, 2, public, func(tt templateCase) {
			by := tt.name[strings.LastIndex(tt.name, " ")+1:]
			if tt.tags == nil || !tier.Long && (topology.Name != "split" || by != string(compile.FixLeast) && len(tt.template.Tags) > 0) {
				return
			}
			asks := tt.flat.Pub.Mode == compile.ModePatterns && tt.flat.Sub.Mode == compile.ModePatterns
			perms := tt.flat.JWT()
			key, err := nkeys.CreateAccount()
			if err != nil {
				t.Fatal(err)
			}
			keyName, _ := key.PublicKey()
			scope := tt.template.Scope(keyName, "test", "", tt.profile)
			if asks {
				for _, p := range []*jwt.Permissions{&perms, &scope.Template.Permissions} {
					p.Pub.Allow, p.Sub.Allow = append(p.Pub.Allow, userInfo), append(p.Sub.Allow, probeInbox)
				}
			}
			s.UpdateAccount(t, s.Account, func(a *jwt.AccountClaims) {
				a.SigningKeys = jwt.SigningKeys{}
				a.SigningKeys.AddScopedSigner(scope)
			})
			own := func(signer *natstest.Account, edit func(*jwt.UserClaims)) *natstest.Raw {
				creds := signer.User(t, jwt.Permissions{}, func(uc *jwt.UserClaims) { uc.Subject = public; edit(uc) })
				return s.Raw(t, natstest.Creds{JWT: creds.JWT, Seed: string(seed)})
			}
			flat := own(s.Account, func(uc *jwt.UserClaims) { uc.Permissions = perms })
			scoped := own(&natstest.Account{Key: key, Claims: s.Account.Claims}, func(uc *jwt.UserClaims) {
				uc.SetScoped(true)
				uc.IssuerAccount, uc.Tags = identity, tt.tags
			})
			defer flat.Close()
			defer scoped.Close()
			if asks {
				views++
				if diff := cmp.Diff(permissionsOf(t, flat), permissionsOf(t, scoped)); diff != "" {
					t.Errorf("%s: the broker's view (-flattened +scoped):\n%s", tt.name, diff)
				}
			}
			n := counts[tt.profile.Name]
			if n == nil {
				n = &tally{}
				counts[tt.profile.Name] = n
			}
			ops += alike(t, tt, flat, scoped, n)
		})
	}
	for name, n := range counts {
		if name != "sentinel" && (n.denied == 0 || n.allowed == 0) { // the sentinel has no entry to probe
			t.Errorf("%s: got %+v, want operations of both outcomes", name, n)
		}
	}
	if ops < 5000 || views == 0 || len(counts) < 20 {
		t.Errorf("%d operations of %d profiles, %d views of the broker, want at least 5000 of 20, and some", ops, len(counts), views)
	}
	t.Logf("%d operations decided alike, %d profiles, %d pairs of credentials viewed", ops, len(counts), views)
}

// alike asks both connections for every operation near an entry of the flattened set.
func alike(t *testing.T, tt templateCase, flat, scoped *natstest.Raw, n *tally) int {
	t.Helper()
	ops := operations(t, sampleSet{tt.name, tt.flat}, model(t, tt.flat))
	for chunk := range slices.Chunk(ops, 200) {
		lines := make([]string, len(chunk))
		for i, op := range chunk {
			lines[i] = op.Line(i + 1)
		}
		want, got := flat.Do(lines...), scoped.Do(lines...)
		for i := range lines {
			a, b := len(want[i].Errs) == 0, len(got[i].Errs) == 0
			if a != b {
				t.Errorf("%s: %v: flattened allowed=%t, scoped allowed=%t", tt.name, chunk[i], a, b)
			}
			if a {
				n.allowed++
			} else {
				n.denied++
			}
		}
	}
	return len(ops)
}
