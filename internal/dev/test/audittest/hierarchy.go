package audittest

import (
	"encoding/base64"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/audit"
)

// Hierarchy is an operator with one account and one user. Tests edit the claims before they are signed.
type Hierarchy struct {
	OperatorKey, AccountKey, SignerKey nkeys.KeyPair
	Operator                           *jwt.OperatorClaims
	Account                            *jwt.AccountClaims
	Scope                              *jwt.UserScope // the scope of SignerKey, set by Scoped
	User                               *jwt.UserClaims
	UserSigner                         nkeys.KeyPair                   // SignerKey by default
	AccountSigner                      nkeys.KeyPair                   // OperatorKey by default
	Raw                                map[string]func(map[string]any) // edits of the JSON claims, keyed like the result of Files
}

// PublicKey returns the public key of a pair.
func PublicKey(t testing.TB, key nkeys.KeyPair) string {
	t.Helper()
	out, err := key.PublicKey()
	Must(t, err)
	return out
}

// NewHierarchy returns a hierarchy whose user has no findings. The account has no JetStream.
func NewHierarchy(t testing.TB) *Hierarchy {
	t.Helper()
	h := &Hierarchy{OperatorKey: NewKey(t, nkeys.CreateOperator), AccountKey: NewKey(t, nkeys.CreateAccount),
		SignerKey: NewKey(t, nkeys.CreateAccount)}
	h.UserSigner, h.AccountSigner = h.SignerKey, h.OperatorKey
	none := jwt.Permission{Deny: jwt.StringList{">"}}
	system := PublicKey(t, NewKey(t, nkeys.CreateAccount))
	h.Operator = jwt.NewOperatorClaims(PublicKey(t, h.OperatorKey))
	h.Operator.Name, h.Operator.SystemAccount = "op", system
	h.Account = jwt.NewAccountClaims(PublicKey(t, h.AccountKey))
	h.Account.Name, h.Account.DefaultPermissions = "main", jwt.Permissions{Pub: none, Sub: none}
	h.Account.Limits.LeafNodeConn, h.Account.Limits.DisallowBearer = 0, true
	h.Account.SigningKeys.Add(PublicKey(t, h.SignerKey))
	h.User = jwt.NewUserClaims(PublicKey(t, NewKey(t, nkeys.CreateUser)))
	h.User.Name, h.User.IssuerAccount, h.User.Expires = "u", h.Account.Subject, time.Now().Add(time.Hour).Unix()
	h.User.AllowedConnectionTypes = jwt.StringList{jwt.ConnectionTypeStandard}
	h.User.Pub.Allow, h.User.Sub.Allow = jwt.StringList{"app.own"}, jwt.StringList{"app.in"}
	h.Raw = map[string]func(map[string]any){}
	return h
}

// Scoped gives the signing key a scope and makes the user a scoped one.
func (h *Hierarchy) Scoped(t testing.TB, pub ...string) *jwt.UserScope {
	h.Scope = jwt.NewUserScope()
	h.Scope.Key, h.Scope.Role = PublicKey(t, h.SignerKey), "role"
	h.Scope.Template.Pub.Allow, h.Scope.Template.Sub.Allow = pub, jwt.StringList{"app.in"}
	h.Scope.Template.AllowedConnectionTypes = jwt.StringList{jwt.ConnectionTypeStandard}
	h.Account.SigningKeys.AddScopedSigner(h.Scope)
	h.User.SetScoped(true)
	return h.Scope
}

// Files returns the signed JWTs under the keys operator, account and user.
func (h *Hierarchy) Files(t testing.TB) map[string][]byte {
	t.Helper()
	out := map[string][]byte{}
	for _, f := range []struct {
		name string
		c    jwt.Claims
		key  nkeys.KeyPair
	}{{"operator", h.Operator, h.OperatorKey}, {"account", h.Account, h.AccountSigner}, {"user", h.User, h.UserSigner}} {
		token, err := f.c.Encode(f.key)
		Must(t, err)
		if edit := h.Raw[f.name]; edit != nil {
			token = rewritten(t, token, f.key, edit)
		}
		out[f.name] = []byte(token)
	}
	return out
}

// rewritten signs a JWT again with claims that jwt/v2 would not write.
func rewritten(t testing.TB, token string, key nkeys.KeyPair, edit func(map[string]any)) string {
	t.Helper()
	parts := strings.Split(token, ".")
	claims := RawClaims(t, token)
	edit(claims)
	body, err := json.Marshal(claims)
	Must(t, err)
	signed := parts[0] + "." + base64.RawURLEncoding.EncodeToString(body)
	sig, err := key.Sign([]byte(signed))
	Must(t, err)
	return signed + "." + base64.RawURLEncoding.EncodeToString(sig)
}

// NewKey creates a key pair.
func NewKey(t testing.TB, create func() (nkeys.KeyPair, error)) nkeys.KeyPair {
	t.Helper()
	key, err := create()
	Must(t, err)
	return key
}

// RawClaims decodes the claims of a JWT as plain JSON.
func RawClaims(t testing.TB, token string) (claims map[string]any) {
	t.Helper()
	data, err := base64.RawURLEncoding.DecodeString(strings.Split(token, ".")[1])
	Must(t, err)
	Must(t, json.Unmarshal(data, &claims))
	return claims
}

// Audit judges the three JWTs together.
func (h *Hierarchy) Audit(t *testing.T, cfg audit.Config) *audit.Report {
	t.Helper()
	files := map[string]string{}
	for name, data := range h.Files(t) {
		files[name+".jwt"] = string(data)
	}
	return JudgedFiles(t, cfg, t.TempDir(), files)
}
