package inventory_test

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/audit"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
)

// nscStore writes the JWTs, keys and .creds file in the layout of nsc.
func nscStore(t *testing.T, root, operator string, h *Hierarchy) {
	t.Helper()
	userKey := NewKey(t, nkeys.CreateUser)
	h.User.Subject = PublicKey(t, userKey)
	files := h.Files(t)
	dir := filepath.Join(root, "stores", operator)
	info, err := json.Marshal(map[string]any{"managed": false, "name": operator, "kind": "operator", "version": "1"})
	Must(t, err)
	WriteFile(t, filepath.Join(dir, ".nsc"), info)
	WriteFile(t, filepath.Join(dir, operator+".jwt"), files["operator"])
	WriteFile(t, filepath.Join(dir, "accounts", h.Account.Name, h.Account.Name+".jwt"), files["account"])
	WriteFile(t, filepath.Join(dir, "accounts", h.Account.Name, "users", h.User.Name+".jwt"), files["user"])
	for _, key := range []nkeys.KeyPair{h.OperatorKey, h.AccountKey, h.SignerKey, userKey} {
		seed, err := key.Seed()
		Must(t, err)
		name := PublicKey(t, key)
		WriteFile(t, filepath.Join(root, "keys", "keys", name[:1], name[1:3], name+".nk"), seed)
	}
	seed, err := userKey.Seed()
	Must(t, err)
	creds, err := jwt.FormatUserConfig(string(files["user"]), seed)
	Must(t, err)
	WriteFile(t, filepath.Join(root, "keys", "creds", operator, h.Account.Name, h.User.Name+".creds"), creds)
}

// strict returns a hierarchy without errors or warnings.
func strict(t *testing.T) *Hierarchy {
	h := NewHierarchy(t)
	h.Operator.StrictSigningKeyUsage, h.AccountSigner = true, NewKey(t, nkeys.CreateOperator)
	h.Operator.SigningKeys.Add(PublicKey(t, h.AccountSigner))
	h.Scoped(t, "app.{{tag(owner)}}.x")
	h.User.Tags = jwt.TagList{"owner:alice"}
	return h
}

func TestStores(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name string
		make func(t *testing.T, root string)
		want []string // code and file of everything above a note
	}{
		{"in order", func(t *testing.T, root string) {
			nscStore(t, root, "one", strict(t))
			nscStore(t, root, "two", strict(t))
		}, nil},
		{"a template, a tag with a wildcard", func(t *testing.T, root string) {
			h := strict(t)
			h.User.Tags = jwt.TagList{"owner:*"}
			nscStore(t, root, "one", h)
		}, []string{"A049 keys/creds/one/main/u.creds"}},
		{"a user by a key of nobody", func(t *testing.T, root string) {
			h := strict(t)
			h.UserSigner = NewKey(t, nkeys.CreateAccount)
			nscStore(t, root, "one", h)
		}, []string{"A013 keys/creds/one/main/u.creds", "A052 keys/creds/one/main/u.creds"}},
		{"an account of the other operator", func(t *testing.T, root string) {
			one, two := strict(t), strict(t)
			one.AccountSigner = two.AccountSigner
			nscStore(t, root, "one", one)
			nscStore(t, root, "two", two)
		}, []string{"A052 stores/one/accounts/main/main.jwt"}},
		{"a user of another account", func(t *testing.T, root string) {
			one, two := strict(t), strict(t)
			nscStore(t, root, "one", one)
			nscStore(t, root, "two", two)
			WriteFile(t, filepath.Join(root, "stores/one/accounts/main/users/u.jwt"), two.Files(t)["user"])
		}, []string{"A052 stores/one/accounts/main/users/u.jwt"}},
	} {
		root := t.TempDir()
		tt.make(t, root)
		r, err := audit.Paths(audit.Config{Now: Now()}, []string{root})
		if err != nil {
			t.Fatalf("%s: %v", tt.name, err)
		}
		var got []string
		for _, f := range r.Findings {
			if f.Severity != audit.Note {
				got = append(got, f.Code+" "+strings.TrimPrefix(f.File, root+"/"))
			}
		}
		slices.Sort(got)
		if diff := cmp.Diff(tt.want, slices.Compact(got)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
		if r.Checked.Files%4 != 0 || r.Checked.Files == 0 {
			t.Errorf("%s: files, got %d, want four of each store", tt.name, r.Checked.Files)
		}
		if i := slices.IndexFunc(r.Findings, func(f audit.Finding) bool { return f.Code == "A053" }); i >= 0 {
			t.Errorf("%s: got %+v, want every signer known", tt.name, r.Findings[i])
		}
	}
}

func TestOperatorWithoutSubjectBesideAStore(t *testing.T) {
	root, h := t.TempDir(), strict(t)
	nscStore(t, root, "op", h)
	h.Raw["operator"] = func(claims map[string]any) { delete(claims, "sub") }
	r := JudgedFiles(t, audit.Config{Now: Now()}, root, map[string]string{"odd.jwt": string(h.Files(t)["operator"])})
	if diff := cmp.Diff(5, r.Checked.Files); diff != "" {
		t.Error(diff)
	}
}
