package checks_test

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
)

var signersCases = []accountCase{
	{"A052", "user by a stranger", false, func(t *testing.T, h *Hierarchy) { h.UserSigner = NewKey(t, nkeys.CreateAccount) },
		[]string{"error:"}},
	{"A052", "account by a stranger", false, func(t *testing.T, h *Hierarchy) { h.AccountSigner = NewKey(t, nkeys.CreateOperator) },
		[]string{"error:"}},
	{"A052", "account by itself", false, func(_ *testing.T, h *Hierarchy) { h.AccountSigner = h.AccountKey }, []string{"error:"}},
	{"A052", "account by the operator's own key", false, func(t *testing.T, h *Hierarchy) {
		h.Operator.StrictSigningKeyUsage = true
		h.Operator.SigningKeys.Add(PublicKey(t, NewKey(t, nkeys.CreateOperator)))
	}, []string{"error:"}},
	{"A052", "user without its account", false, func(_ *testing.T, h *Hierarchy) { h.User.IssuerAccount = "" }, []string{"error:"}},
	{"A052", "account by a signing key", false, func(t *testing.T, h *Hierarchy) {
		h.Operator.StrictSigningKeyUsage, h.AccountSigner = true, NewKey(t, nkeys.CreateOperator)
		h.Operator.SigningKeys.Add(PublicKey(t, h.AccountSigner))
	}, nil},
	{"A052", "user by the account itself", false, func(_ *testing.T, h *Hierarchy) {
		h.UserSigner, h.User.IssuerAccount = h.AccountKey,
			""
	}, nil},

	{"A053", "another account's user", false, func(t *testing.T, h *Hierarchy) {
		h.UserSigner, h.User.IssuerAccount = NewKey(t, nkeys.CreateAccount), ""
	}, []string{"warning:"}},
	{"A053", "all given", false, nothing, nil},

	{"A054", "no strict signing keys", false, nothing, []string{"note:"}},
	{"A054", "signing keys, not strict", false, func(t *testing.T, h *Hierarchy) {
		h.Operator.SigningKeys.Add(PublicKey(t, NewKey(t, nkeys.CreateOperator)))
		h.Operator.SystemAccount, h.Operator.AccountServerURL = "", "http://x/jwt/v1"
	}, []string{"warning:", "warning:", "warning:"}},
	{"A054", "did not sign its system account", false, func(t *testing.T, h *Hierarchy) {
		h.Operator.SystemAccount, h.AccountSigner = h.Account.Subject, NewKey(t, nkeys.CreateOperator)
	}, []string{"error:", "note:"}},
	{"A054", "strict", false, func(t *testing.T, h *Hierarchy) {
		h.Operator.StrictSigningKeyUsage, h.AccountSigner = true, NewKey(t, nkeys.CreateOperator)
		h.Operator.SigningKeys.Add(PublicKey(t, h.AccountSigner))
	}, nil},

	{"A059", "signing key of the account", false, func(_ *testing.T, h *Hierarchy) { h.Account.SigningKeys.Add(contract.FixtureSigner) },
		[]string{"error:"}},
	{"A059", "account of the user", false, func(_ *testing.T, h *Hierarchy) { h.User.IssuerAccount = contract.FixtureAccount },
		[]string{"error:"}},
	{"A059", "signer of the user", false, func(t *testing.T, h *Hierarchy) {
		signer, err := nkeys.FromRawSeed(nkeys.PrefixByteAccount, mint.FixtureSeed("account signing key"))
		Must(t, err)
		h.UserSigner = signer
	}, []string{"error:"}},
	{"A059", "other keys", false, nothing, nil},
}

// A missing account is one note for all of its users.
func TestUnknownSigner(t *testing.T) {
	t.Parallel()
	h := NewHierarchy(t)
	dir := t.TempDir()
	for _, name := range []string{"a", "b", "c", "d"} {
		h.User.Name = name
		WriteFile(t, filepath.Join(dir, name+".jwt"), h.Files(t)["user"])
	}
	r, err := audit.Paths(audit.Config{Now: Now().Add(time.Second)}, []string{dir})
	Must(t, err)
	var got []string
	for _, f := range r.Findings {
		if f.Code == "A053" {
			got = append(got, f.Severity+" "+f.Subject+" "+f.Message)
		}
	}
	want := []string{"note account " + h.Account.Subject + " signed a, b, c and 1 more: add its JWT, so that signatures can be checked"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
