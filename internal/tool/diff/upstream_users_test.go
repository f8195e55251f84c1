package diff

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply/found"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// Describer writes the policy that has the users of an estate as found.
type Describer func(t *testing.T, e *inventory.Estate, now time.Time) []byte

// wantDrift checks that a policy for one version fits it, and that every comparison notices a looser version.
func (describe Describer) wantDrift(t *testing.T, tight, loose *Side) {
	t.Helper()
	policyOf := func(s *Side) *Side {
		return policySide(t, string(describe(t, s.files, s.now)))
	}
	type outcome struct {
		Drift                              bool
		Files, PolicyAndFiles, TwoPolicies string
	}
	policy := policyOf(tight)
	judge := func(s *Side) outcome {
		users, _, err := found.Read(s.files, s.now)
		natstest.OK(t, err)
		drift := found.Verify(policy.contracts[0], users, nil, s.now)
		return outcome{len(drift) > 0, verdictOn(tight, s), verdictOn(policy, s), verdictOn(policy, policyOf(s))}
	}
	if diff := cmp.Diff(outcome{false, "none", "none", "none"}, judge(tight)); diff != "" {
		t.Errorf("unchanged (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff(outcome{true, "gain", "gain", "gain"}, judge(loose)); diff != "" {
		t.Errorf("loosened (-want +got):\n%s", diff)
	}
}

// Folders compares two folders that have only a policy.
func (describe Describer) Folders(t *testing.T) {
	folder := func(proxy string) *Side {
		s := sideOf(t, map[string]string{"nats.conf": "authorization {users: [{user: a, password: p, proxy_required: " + proxy + "}]}"})
		return sideOf(t, map[string]string{"p.yaml": string(describe(t, s.files, s.now))})
	}
	wantVerdicts(t, "without proxy_required", folder("true"), folder("false"), widens)
}

// hierarchy has the keys of an operator, two accounts, a scope and a user.
type hierarchy struct {
	keys                                         map[string]nkeys.KeyPair
	operator, account, otherAccount, scope, user string
}

func newHierarchy() hierarchy {
	keys := map[string]nkeys.KeyPair{}
	key := func(create func() (nkeys.KeyPair, error)) string {
		pair := must.Get(create())
		public := must.Get(pair.PublicKey())
		keys[public] = pair
		return public
	}
	return hierarchy{keys, key(nkeys.CreateOperator), key(nkeys.CreateAccount), key(nkeys.CreateAccount), key(nkeys.CreateAccount),
		key(nkeys.CreateUser)}
}

// claims returns a user with every restriction, either in its JWT or in the scope that signs it.
func (h hierarchy) claims(scoped bool) *claimSet {
	c := &claimSet{jwt.NewOperatorClaims(h.operator), h.accountClaims(h.account, "A"), jwt.NewUserClaims(h.user)}
	c.Operator.Issuer = h.operator
	c.Operator.GenericFields = jwt.GenericFields{Type: jwt.OperatorClaim, Version: 2}
	c.User.ClaimsData = jwt.ClaimsData{Subject: h.user, Issuer: h.account, Name: "u", IssuedAt: 900, NotBefore: 2000, Expires: 9000}
	c.User.GenericFields = jwt.GenericFields{Type: jwt.UserClaim, Version: 2, Tags: []string{"team:a"}}
	c.User.Pub = jwt.Permission{Allow: []string{"a.>"}, Deny: []string{"a.b"}}
	c.User.Sub = c.User.Pub
	c.User.Src = []string{"10.1.0.0/16"}
	c.User.Times = []jwt.TimeRange{{Start: "08:00:00", End: "17:00:00"}}
	c.User.Locale = "UTC"
	c.User.Limits.Payload = 100
	c.User.ProxyRequired = true
	c.User.AllowedConnectionTypes = []string{jwt.ConnectionTypeStandard}
	scope := jwt.NewUserScope()
	scope.Key = h.scope
	c.Account.SigningKeys.AddScopedSigner(scope)
	if !scoped {
		c.User.Subs = 0
		return c
	}
	scope.Template = c.User.UserPermissionLimits
	scope.Template.Pub.Allow = []string{"a.>", "n.{{name()}}", "t.{{tag(team)}}"}
	c.User.UserPermissionLimits = jwt.UserPermissionLimits{}
	c.User.Issuer = h.scope
	c.User.IssuerAccount = h.account
	return c
}

func (h hierarchy) accountClaims(key, name string) *jwt.AccountClaims {
	a := jwt.NewAccountClaims(key)
	a.Issuer = h.operator
	a.Name = name
	a.GenericFields = jwt.GenericFields{Type: jwt.AccountClaim, Version: 2}
	return a
}

func (h hierarchy) files(c *claimSet) map[string]string {
	other := h.accountClaims(h.otherAccount, "B")
	other.SigningKeys.Add(h.scope)
	return map[string]string{"o.jwt": signAsIs(c.Operator, h.keys), "a.jwt": signAsIs(c.Account, h.keys), "b.jwt": signAsIs(other, h.keys),
		"u.jwt": signAsIs(c.User, h.keys)}
}

// SignedUsers loosens each field of jwt.UserClaims and jwt.UserScope. The keys of its tables are as in [fieldTable].
func (describe Describer) SignedUsers(t *testing.T) {
	h := newHierarchy()
	looser := map[string][]any{
		".Allow": {[]string{"a.>", "z"}, []string{}}, ".Deny": {[]string{"a.c"}, []string{}},
		".Resp.MaxMsgs": {1}, ".Resp.Expires": {time.Second},
		".Src": {[]string{"10.0.0.0/8"}, []string{}}, ".AllowedConnectionTypes": {[]string{"STANDARD", "MQTT"}, []string{}},
		".Start": {"07:00:00"}, ".End": {"18:00:00"}, ".Locale": {"Europe/Oslo", ""},
		".Payload": {200, -1}, "User.Subs": {1, -1}, ".BearerToken": {true}, ".ProxyRequired": {false},
		"User.Expires": {90000, 0}, "User.NotBefore": {1500, 0}, "User.Issuer": {h.otherAccount}, "User.IssuerAccount": {h.otherAccount},
		"User.Name": {"v"}, "User.Tags": {[]string{"team:a", "team:b"}},
	}
	needScope := []string{"User.Name", "User.Tags", "User.IssuerAccount"}
	const label = "is a label"
	irrelevant := map[string]string{
		"User.Audience": label, "User.ID": label, "Scope.Role": label, "Scope.Description": label,
		"User.Type": "selects the format", "User.Version": "selects the format", "Scope.Kind": "has only one value",
		"User.IssuedAt":       "changes with each renewal",
		"User.Subject":        "is the login itself, not one of its terms",
		"Scope.Key":           "locks the user out if it changes",
		"Scope.Template.Subs": "cannot be 0 in a template, and any other limit keeps nobody out",
		".Data":               "is not enforced by the server",
	}
	walk := func(c *claimSet, only string, visit func(string, reflect.Value)) {
		leaves(reflect.ValueOf(c.User), "User", only, visit)
		leaves(reflect.ValueOf(c.Account.SigningKeys[h.scope]), "Scope", only, visit)
	}
	sample := h.claims(true)
	sample.User = h.claims(false).User
	used := map[string]bool{}
	count := map[string]int{}
	walk(sample, "", func(path string, _ reflect.Value) {
		count["fields"]++
		values := lookUp(looser, path, used)
		reason := lookUp(irrelevant, path, used)
		if (values == nil) == (reason == "") {
			t.Errorf("%s needs either a looser value or a reason", path)
		}
		scoped := strings.HasPrefix(path, "Scope.") || slices.Contains(needScope, path)
		for _, value := range values {
			count["loosenings"]++
			t.Run(path, func(t *testing.T) {
				loose := h.claims(scoped)
				walk(loose, path, func(_ string, field reflect.Value) { changeField(t, field, value) })
				describe.wantDrift(t, sideOf(t, h.files(h.claims(scoped))), sideOf(t, h.files(loose)))
			})
		}
	})
	for _, key := range slices.Concat(sorted.Keys(looser), sorted.Keys(irrelevant)) {
		if !used[key] {
			t.Errorf("the table lists %s, but no such field exists", key)
		}
	}
	t.Log(count)
}

// ConfiguredUsers tries the lines that [optionsTable] has for server.User, server.NkeyUser and server.Permissions.
func (describe Describer) ConfiguredUsers(t *testing.T) {
	byKey := strings.NewReplacer("user: a, password: p", "nkey: "+publicKey(nkeys.CreateUser))
	var rows []optionRow
	var listed []string
	for _, row := range optionRows(t) {
		if strings.HasPrefix(row.field, "Users.") || strings.HasPrefix(row.field, "Nkeys.") {
			rows = append(rows, row)
			listed = append(listed, row.field)
		}
		if strings.HasPrefix(row.field, "Users.Permissions.") {
			rows = append(rows, optionRow{row.field + " by key", row.verdict, byKey.Replace(row.before), byKey.Replace(row.after)})
		}
	}
	fields := sorted.Set(optionFields(reflect.TypeFor[server.User](), "Users"), optionFields(reflect.TypeFor[server.NkeyUser](), "Nkeys"))
	if diff := cmp.Diff(fields, sorted.Set(listed)); diff != "" {
		t.Errorf("fields (-server +%s):\n%s", optionsTable, diff)
	}
	loosenings := 0
	for _, row := range slices.DeleteFunc(rows, func(r optionRow) bool { return r.verdict == "not" }) {
		t.Run(row.field, func(t *testing.T) {
			sides := []*Side{sideOf(t, map[string]string{"nats.conf": row.before}), sideOf(t, map[string]string{"nats.conf": row.after})}
			wantVerdict(t, sides[0], sides[1], row.verdict == "harmless")
			for _, p := range orderedPairs(len(sides)) {
				verdict := verdictOn(sides[p.from], sides[p.to])
				if verdict == "gain" {
					loosenings++
					describe.wantDrift(t, sides[p.from], sides[p.to])
				}
			}
		})
	}
	t.Logf("%d fields, %d loosenings", len(fields), loosenings)
	if loosenings == 0 {
		t.Error("nothing was loosened")
	}
}
