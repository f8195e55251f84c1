package inventory_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// The order of files does not matter, even for finding the system account.
func TestAccountOrder(t *testing.T) {
	t.Parallel()
	h := NewHierarchy(t)
	h.Scoped(t, "app.{{tag(x)}}")
	h.User.Tags = jwt.TagList{"x:*"}
	h.Operator.SystemAccount = h.Account.Subject
	files := h.Files(t)
	var first string
	for n, order := range [][]string{{"operator", "account", "user"}, {"user", "account", "operator"}, {"account", "user", "operator"}} {
		dir := t.TempDir()
		for at, name := range order {
			WriteFile(t, filepath.Join(dir, fmt.Sprint(at)+".jwt"), files[name])
		}
		r, err := audit.Paths(audit.Config{Now: Now()}, []string{dir})
		Must(t, err)
		var got []string
		for _, f := range r.Findings {
			got = append(got, f.Code+" "+f.Severity+" "+f.Subject+" "+f.Entry+" "+f.Message)
		}
		slices.Sort(got)
		if text := strings.Join(got, "\n"); n == 0 {
			first = text
		} else if text != first {
			t.Errorf("%v: got\n%s\nwant\n%s", order, text, first)
		}
		if estate, err := inventory.Read(inventory.Options{}, dir); err != nil || !estate.Users[0].May.System {
			t.Errorf("%v: the user is not known as a system user (%v)", order, err)
		}
	}
}

// Provisioned JWTs are joined to users but judged only if they are read. An account of another operator is ignored.
func TestProvisioned(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name  string
		edit  func(h *Hierarchy)
		files []string
		want  []string
	}{
		{"joined", func(*Hierarchy) {}, []string{"user"}, nil},
		{"a mapping of the account", func(h *Hierarchy) {
			h.Account.Mappings = jwt.Mapping{"other": {{Subject: "app.own", Weight: 100}}}
			h.User.Pub.Deny.Add("other")
		}, []string{"user"}, []string{"A040 app.own other"}},
		{"an account of nobody", func(h *Hierarchy) { h.AccountSigner = NewKey(t, nkeys.CreateOperator) }, []string{"user"},
			[]string{"A053  "}},
		{"judged too", func(*Hierarchy) {}, []string{"account", "user"}, []string{"A046  made"}},
	} {
		h := NewHierarchy(t)
		tt.edit(h)
		files, dir := h.Files(t), t.TempDir()
		for _, name := range tt.files {
			WriteFile(t, filepath.Join(dir, name+".jwt"), files[name])
		}
		r, err := audit.Paths(audit.Config{Now: Now(), Provisioned: []string{string(files["account"]), string(files["operator"]) + "\n"}},
			[]string{dir})
		if err != nil {
			t.Fatalf("%s: %v", tt.name, err)
		}
		var got []string
		for _, f := range r.Findings {
			if strings.Contains(f.Message, "as provisioning makes it") {
				f.Witness = "made"
			}
			if f.Code >= "A040" {
				got = append(got, f.Code+" "+f.Entry+" "+f.Witness)
			}
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
		if r.Checked.Files != len(tt.files) {
			t.Errorf("%s: %d files, want %d", tt.name, r.Checked.Files, len(tt.files))
		}
	}
}

// A user of an empty template gets the account's default permissions. Any entry in the template turns them off.
func TestEmptyTemplateTakesDefaults(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	for _, sub := range [][]string{nil, {"in"}} {
		key, scope := NewKey(t, nkeys.CreateAccount), jwt.NewUserScope()
		scope.Key, scope.Template.Sub.Allow = PublicKey(t, key), sub
		account := s.NewAccount(t, "A", func(c *jwt.AccountClaims) {
			c.DefaultPermissions.Pub.Allow.Add("free")
			c.SigningKeys.AddScopedSigner(scope)
		})
		user := (&natstest.Account{Key: key, Claims: account.Claims}).User(t, jwt.Permissions{}, func(uc *jwt.UserClaims) {
			uc.SetScoped(true)
			uc.IssuerAccount = account.PublicKey()
		})
		dir := t.TempDir()
		WriteFile(t, dir+"/account.jwt", []byte(account.JWT(t)))
		WriteFile(t, dir+"/user.jwt", []byte(user.JWT))
		estate, err := inventory.Read(inventory.Options{}, dir)
		Must(t, err)
		for name, want := range map[string]bool{"free": true, "other": sub != nil} {
			admitted := len(s.Raw(t, user).Do(natstest.PubOp(name, "", ""))[0].Errs) == 0
			if got := estate.Users[0].May.CanPublish(name).Allowed; got != want || admitted != want {
				t.Errorf("template %v, publish %s: inventory %t, server %t, want %t", sub, name, got, admitted, want)
			}
		}
	}
}
