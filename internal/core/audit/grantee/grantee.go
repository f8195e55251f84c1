// Package grantee relates a user of the inventory to a contract: it finds the user's profile, parameters and spaces, and the rows that grant
// each entry. The result is a [Grantee], the input of checks and invariants. Without a contract it has only the permissions. Start in
// grantee.go.
//
// Tags are unverified claims. They select the rules that apply to a user, but never grant anything.
package grantee

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// ProfileTag is the tag that names a credential's profile. The other tags are named after parameters.
const ProfileTag = "profile"

// Source says where a grantee's permissions come from.
type Source int

// The values of Source.
const (
	Configured Source = iota // a user of a configuration
	JWT
	SetFile  // a compiled set read from a file
	Compiled // compiled in this process, from real parameters
	Sample   // compiled in this process, from sample parameters
	Defaults // the default permissions of an account
)

// Grantee is a permission set with the profile and parameters of its user. It has no name or position, so many users can share one Grantee.
type Grantee struct {
	inventory.Powers
	Source  Source
	Callout bool // the user is an auth callout service
	Maker   *inventory.Maker

	Contract    *Contract         // nil without a contract
	Profile     *contract.Profile // nil where none is known: the grantee is then untrusted
	Space       string            // the space that the credential states, or ""
	Account     string            // account name in the topology; "" if unknown
	Spaces      []string          // the spaces that the grantee is checked in, at most MaxSpaces
	NamedSpaces int               // how many spaces the grantee names; may exceed len(Spaces)
	Identity    map[string]string // parameter values, in the form that subjects use
	Scope       *compile.Scope    // all parameters; set only if compiled in this process

	Rows map[subject.Grant][]string // the rows that grant each entry, after [Grantee.Join]

	tags       map[string]string
	ofContract bool
	fresh      string
	open       *compile.OpenSet
	powers     map[string][]deputy.Power // keyed by space
}

// ClaimedProfile is the name of the profile that a user states, or "".
func ClaimedProfile(u *inventory.User) string {
	if u.Set != nil {
		return u.Set.Profile
	}
	return u.Tags[ProfileTag]
}

// NameOf returns a user's name in findings. If the user is named after its profile, its tag values are appended. The contract may be nil.
func (c *Contract) NameOf(u *inventory.User) string {
	p := c.ProfileOf(u)
	if p == nil || u.Name != p.Name {
		return u.Name
	}
	var values []string
	for _, param := range p.Params {
		scalar := param.Type.Kind == contract.TypeScalar || param.Type.Kind == contract.TypeEnum || param.Type.Kind == contract.TypeMember
		if value := u.Tags[param.Name]; scalar && param.Default != contract.DefaultUserKey && subject.IsToken(value) {
			values = append(values, value)
		}
	}
	return strings.TrimSpace(p.Name + " " + strings.Join(values, "."))
}

// New returns the grantee for a user. c may be nil.
func New(c *Contract, u *inventory.User) *Grantee {
	if u.Maker != nil && c.ProfileOf(u) == nil { // a service of another implementation, which the contract does not describe
		c = nil
	}
	h := &Grantee{Powers: *cmp.Or(u.May, &inventory.Powers{Unknown: true}), Contract: c, Profile: c.ProfileOf(u), Callout: u.AnswersCallout(),
		Maker: u.Maker}
	if u.JWT != nil {
		h.Source = JWT
	}
	if c != nil {
		h.Space, h.tags, h.Identity = u.Tags[compile.SpaceParam], u.Tags, maps.Clone(u.Tags)
	}
	if u.Set != nil {
		h.Source, h.Space, h.Account, h.Rows = SetFile, u.Set.Space, u.Set.Account, rowsOf(u.Set)
	}
	if p := h.Profile; p != nil {
		h.System = h.System || !h.SystemKnown && p.Home == contract.SystemAccount
		h.NoJetStream = false // the contract decides which accounts have JetStream
		if accounts := c.AccountsOf(p); h.Account == "" && len(accounts) == 1 {
			h.Account = accounts[0]
		}
		if name := contract.KeyParam(p); name != "" && u.JWT != nil { // the user's real key overrides the tag
			h.tags = maps.Clone(h.tags)
			h.tags[name] = u.JWT.Subject
		}
		for _, param := range p.Params {
			if value, ok := h.tags[param.Name]; ok {
				h.Identity[param.Name] = param.Type.Grammar.OneToken(value)
			}
		}
	}
	if c != nil {
		h.findSpaces()
	}
	return h
}

// ProfileName is the name of the profile, or "".
func (h *Grantee) ProfileName() string {
	if h.Profile == nil {
		return ""
	}
	return h.Profile.Name
}

// Trust returns the trust class of the profile. A grantee without a profile is untrusted.
func (h *Grantee) Trust() string {
	if h.Profile == nil {
		return contract.TrustUntrusted
	}
	return h.Profile.Trust
}

// AdminRow returns a row that the grantee's profile has because of "admin: true" in a policy, or nil.
func (h *Grantee) AdminRow() *contract.Row {
	if h.Profile == nil || !h.Contract.IsPolicy() {
		return nil
	}
	return h.Contract.AdminRow(h.Profile.Name)
}

// InDataPath reports whether the grantee is a user with known permissions that can reach stored data. A system user without a profile
// cannot, because the system account stores nothing.
func (h *Grantee) InDataPath() bool {
	return !h.Unknown && h.Source != Defaults && (!h.System || h.Profile != nil)
}

// OwnInbox is the start of a per-connection inbox prefix.
const OwnInbox = subject.Inbox + "_"

// InboxParam is the parameter of a profile that names the connection's inbox, or "". The profile may be nil.
func InboxParam(p *contract.Profile) string {
	if p != nil {
		if i := slices.IndexFunc(p.Params, func(p *contract.Param) bool { return p.Default == contract.DefaultUserKey }); i >= 0 {
			return p.Params[i].Name
		}
	}
	return ""
}

// Nonce returns the text after [OwnInbox] in the grantee's own inbox. If no parameter states it, it is taken from the subscribe entries. It
// is "" if they have no such inbox, or several.
func (h *Grantee) Nonce() (nonce string) {
	if param := InboxParam(h.Profile); param != "" && h.Identity[param] != "" {
		return h.Identity[param]
	}
	if h.Inbox() != "" {
		return h.inboxToken(InboxParam(h.Profile))
	}
	for _, e := range h.Sub.Allow {
		first, _, _ := strings.Cut(string(e.Pattern), ".")
		if found, ok := strings.CutPrefix(first, OwnInbox); ok && nonce != "" && found != nonce {
			return ""
		} else if ok {
			nonce = found
		}
	}
	return nonce
}

const freshWord = "another"

// Fresh returns a token that no entry names, so that only a wildcard admits it.
func (h *Grantee) Fresh() string {
	if h.fresh == "" {
		text := h.AppendKey(nil)
		h.fresh = freshWord
		for n := 2; bytes.Contains(text, []byte(h.fresh)); n++ {
			h.fresh = freshWord + strconv.Itoa(n)
		}
	}
	return h.fresh
}

// DeputyPowers returns what the grantee can make the server publish in a space.
func (h *Grantee) DeputyPowers(space string) []deputy.Power {
	powers, known := h.powers[space]
	if known {
		return powers
	}
	stores := h.Contract.Space(space).Stores
	for _, account := range h.possibleAccounts(stores) {
		for g := range h.Allows(subject.Pub) {
			powers = append(powers, stores.Powers(&h.Permissions, g, account)...)
		}
	}
	if h.powers == nil {
		h.powers = map[string][]deputy.Power{}
	}
	h.powers[space] = powers
	return powers
}

// DeputySpaces returns the spaces in which to check what the grantee can make the server publish.
func (h *Grantee) DeputySpaces() []string {
	for g := range h.Allows(subject.Pub) {
		if h.InDataPath() && h.Concerns(g) {
			return h.Spaces
		}
	}
	return nil
}

// possibleAccounts returns the grantee's account if it is known, and otherwise the accounts whose stores the grantee touches. A user JWT does
// not say which account of the topology its issuer is.
func (h *Grantee) possibleAccounts(stores *deputy.Stores) (accounts []string) {
	if h.Account != "" {
		return []string{h.Account}
	}
	for g := range h.Allows(subject.Pub) {
		for _, s := range stores.Touched(&h.Permissions, g) {
			accounts = deputy.Union(accounts, s.Account)
		}
	}
	if accounts == nil && h.Profile != nil {
		own := h.Contract.AccountsOf(h.Profile)
		return own[:min(1, len(own))]
	}
	return accounts
}
