package input

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/nats/expiry"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// User is a user of the files or of a policy, or a profile that was compiled for some parameters. Its permissions are in May.
type User struct {
	*inventory.User
	Called      string // the name without the account; "" for a profile
	Profile     string // the profile that the user claims, or ""
	AccountName string // the account's public key where no file names it
	AccountID   string // distinguishes accounts with the same name

	Record *apply.Login // the credential of a user that was compiled, if that is on record
	Barred bool         // it was revoked by hand

	given  *Input
	scope  *compile.Scope
	holder *grantee.Grantee
}

func (s *Input) newUser(of *inventory.User) *User {
	u := &User{User: of, Called: s.Contract.NameOf(of), Profile: grantee.ClaimedProfile(of), given: s}
	switch {
	case of.Account != nil:
		u.AccountName, u.AccountID = of.Account.Label, of.Account.ID()
	case of.JWT != nil:
		u.AccountName, u.AccountID = of.AccountKey(), of.AccountKey()
	case of.Set != nil:
		u.AccountName, u.AccountID = of.Set.Account, of.Set.Account
	default:
		u.AccountName, u.AccountID = of.Login.Account, of.Login.Account
	}
	if s.Contract.IsPolicy() && u.Called != of.Name {
		u.Called = strings.Replace(u.Called, " ", ".", 1) // the spelling that a policy uses
	}
	return u
}

// Roles returns a stand-in for each role without users that allows anything; see [inventory.Estate.Roles].
func (s *Input) Roles() (roles []*User) {
	if s.Estate == nil {
		return nil
	}
	for _, role := range s.Estate.Roles(s.Now) {
		_, publishes := role.May.MaySome(subject.Pub, ">")
		_, subscribes := role.May.MaySome(subject.Sub, ">")
		if publishes || subscribes {
			roles = append(roles, s.configured(role))
		}
	}
	return roles
}

func (s *Input) configured(of *inventory.User) *User {
	u := s.newUser(of)
	u.Called = of.Label
	if a := of.Applied; a != nil {
		if u.Called = a.Name; !a.Own {
			u.Profile, _, _ = strings.Cut(a.Name, ".")
		}
	}
	u.Called = problem.Redact(of.Server.Hide(u.Called))
	return u
}

// Known reports whether the files contain the user's permissions.
func (u *User) Known() bool { return u.May != nil && !u.May.Unknown }

// Domains returns the JetStream domains of the servers in the user's input.
func (u *User) Domains() []string { return u.given.domains }

// Space returns the space that the user claims, or "".
func (u *User) Space() string {
	if u.Set != nil {
		return u.Set.Space
	}
	return u.Tags[compile.SpaceParam]
}

// Holder returns the user as the contract sees it. For a credential, the first call compiles its profile.
func (u *User) Holder() *grantee.Grantee {
	switch c := u.given.Contract; {
	case u.holder != nil:
	case u.scope != nil:
		u.holder = c.OfScope(grantee.Compiled, u.User, u.scope, grantee.IdentityOf(u.scope, c.Profiles[u.Profile]))
	default:
		u.holder = grantee.New(c, u.User)
		u.holder.Join()
	}
	return u.holder
}

// Inbox returns the inbox that the user's profile declares, or "". Unlike [User.Holder], it does not compile the profile of a credential.
func (u *User) Inbox() subject.Pattern {
	if u.holder != nil || u.scope != nil {
		return u.Holder().Inbox()
	}
	if p := u.given.Contract.ProfileOf(u.User); p == nil || p.Inbox.IsZero() {
		return ""
	}
	return grantee.New(u.given.Contract, u.User).Inbox()
}

// Granted returns the allow entries of a user that was compiled here, with those that the compiler leaves out because another covers them.
func (u *User) Granted() (allows []subject.Grant) {
	grants, _ := compile.Resolve(u.scope, u.AccountID) // it has compiled before
	for _, g := range grants {
		if !g.Deny {
			allows = append(allows, subject.Grant{Entry: g.Entry})
		}
	}
	return allows
}

// Rows returns the ids of the contract's rows that produce an entry, as far as they are known.
func (u *User) Rows(g subject.Grant) []string { return u.Holder().Rows[g] }

// Refused returns why every server would refuse the user's login now, or "".
func (u *User) Refused() string {
	refusal := u.refusal()
	why := cmp.Or(refusal.Why, refusal.Says)
	asLeaf := len(u.Servers) == 0 || slices.ContainsFunc(u.Servers, func(s *inventory.Server) bool { return s.Listener("leafnodes") != nil })
	if why == "" && u.Account != nil && u.Account.NoClients && !asLeaf {
		return "its account is limited to 0 connections"
	}
	return why
}

// End returns the first expiry that ends the user's logins: that of its credential, its account or its operator.
func (u *User) End() (first expiry.Item, found bool) {
	var all expiry.List
	switch {
	case u.Record != nil && !mint.Unlimited(u.Record.IssuedAt, u.Record.Expires):
		all = expiry.Of(expiry.Credential, u.Called, u.Record.IssuedAt, u.Record.Expires)
	case u.JWT != nil:
		all = expiry.Of(expiry.Credential, u.Called, u.JWT.IssuedAt, u.JWT.Expires)
	case u.Record == nil: // it has no credential yet, or logs in without a JWT
		return first, false
	}
	return append(all, u.given.expiriesAbove(u.Account)...).EndOfLogins(u.given.Estate.Versions()...)
}

// expiriesAbove returns the expiries of an account, which may be nil, and of its operator.
func (s *Input) expiriesAbove(a *inventory.Account) expiry.List {
	if a == nil {
		return s.Operator
	}
	list, known := s.expiries[a]
	if known {
		return list
	}
	list = expiry.OfAccount(a.JWT)
	if a.Operator != nil {
		list = append(list, expiry.OfOperator(a.Operator.JWT)...)
	}
	if s.expiries == nil {
		s.expiries = map[*inventory.Account]expiry.List{}
	}
	s.expiries[a] = list
	return list
}

// Revoked reports whether the user's account has revoked it.
func (u *User) Revoked() bool { return u.refusal().Revoked }

func (u *User) refusal() (why checks.Hit) {
	switch {
	case u.Barred:
		return checks.Hit{Why: "it is revoked", Revoked: true}
	case u.Record != nil && u.Record.Expires < u.given.Now.Unix():
		return checks.Hit{Why: "it has expired"}
	case u.JWT == nil || u.Role:
		return why
	}
	// Skip the per-server checks: one server may refuse a long CONNECT line that the others accept.
	alone, ctx := *u.User, checks.Context{Estate: u.given.Estate, Now: u.given.Now, Versions: u.given.Estate.Versions()}
	alone.Servers = nil
	for _, hit := range ctx.Run(&alone) {
		// A revocation is checked last and overrides other reasons. Being outside the login hours does not count, because that is temporary.
		if hit.Ended || hit.LocksOut && why.Says == "" && !hit.OffHours {
			why = hit
		}
	}
	return why
}
