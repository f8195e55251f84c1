// Package holder sees a user of the inventory as a contract does: its profile, its parameters, its spaces, and the rows that give each
// of its entries. Checks and invariants judge a [Holder]. It works without a contract too, and then adds nothing to the permissions.
//
// Tags are claims. They say which rules a user is held to, never what it may do.
package holder

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/deputy"
	"github.com/cotalctl/cotalctl/internal/inventory"
	"github.com/cotalctl/cotalctl/internal/subject"
)

// ProfileTag is the tag that names a credential's profile. The other tags are named after parameters.
const ProfileTag = "profile"

// Source says where a holder's permissions come from.
type Source int

// The sources.
const (
	Configured Source = iota // a user of a configuration
	JWT
	SetFile  // a compiled set that was read
	Compiled // here, from real parameters
	Sample   // compiled here, from made-up parameters
	Defaults // of an account
)

// Holder is a permission set with what is known of who holds it. It has no name and no place: many users can be the same holder.
type Holder struct {
	inventory.Powers
	Source  Source
	Callout bool // it is the service of an auth callout

	Contract    *Contract         // nil without one
	Profile     *contract.Profile // nil where none is known: the holder is then untrusted
	Space       string            // as stated, or ""
	Account     string            // of the topology, or "" where that is not known
	Spaces      []string          // in which it is judged
	NamedSpaces int               // how many it names, which may be more
	Identity    map[string]string // parameters, as they stand in subjects
	Scope       *compile.Scope    // all parameters, where it was compiled here

	Rows map[subject.Grant][]string // the rows that give each entry, after [Holder.Join]

	tags       map[string]string
	ofContract bool
	fresh      string
	open       *compile.OpenSet
	powers     map[string][]deputy.Power // by space
}

// ClaimedProfile is the name of the profile that a user states, or "".
func ClaimedProfile(u *inventory.User) string {
	if u.Set != nil {
		return u.Set.Profile
	}
	return u.Tags[ProfileTag]
}

// NameOf is what findings call a user. One that is named after its profile gets the values of its tags too. The contract may be nil.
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

// New sees a user by a contract, which may be nil.
func New(c *Contract, u *inventory.User) *Holder {
	h := &Holder{Powers: *cmp.Or(u.May, &inventory.Powers{Unknown: true}), Contract: c, Profile: c.ProfileOf(u), Callout: u.AnswersCallout()}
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
		h.NoJetStream = false // the contract says which accounts have it
		if accounts := c.AccountsOf(p); h.Account == "" && len(accounts) == 1 {
			h.Account = accounts[0]
		}
		if name := contract.KeyParam(p); name != "" && u.JWT != nil { // the key decides, whatever a tag claims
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
func (h *Holder) ProfileName() string {
	if h.Profile == nil {
		return ""
	}
	return h.Profile.Name
}

// Trust is that of the profile.
func (h *Holder) Trust() string {
	if h.Profile == nil {
		return contract.TrustUntrusted
	}
	return h.Profile.Trust
}

// AdminRow returns a row that "admin: true" of a policy gives the holder's profile, or nil.
func (h *Holder) AdminRow() *contract.Row {
	if h.Profile == nil || !h.Contract.IsPolicy() {
		return nil
	}
	for _, row := range h.Contract.Rows {
		if row.Short == "admin" && row.Holds(h.Profile.Name) {
			return row
		}
	}
	return nil
}

// InDataPath reports whether the holder is a user with known permissions that can reach stored data. A system user without a profile
// is not: nothing is stored in the system account.
func (h *Holder) InDataPath() bool {
	return !h.Unknown && h.Source != Defaults && (!h.System || h.Profile != nil)
}

// OwnInbox is how an inbox prefix of one connection begins.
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

// Nonce is what follows [OwnInbox] in the holder's own inbox: as stated, else that of the only such prefix that it subscribes, else "".
func (h *Holder) Nonce() (nonce string) {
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
func (h *Holder) Fresh() string {
	if h.fresh == "" {
		text := h.AppendKey(nil)
		h.fresh = freshWord
		for n := 2; bytes.Contains(text, []byte(h.fresh)); n++ {
			h.fresh = freshWord + strconv.Itoa(n)
		}
	}
	return h.fresh
}

// DeputyPowers returns what the holder can make the server publish in a space.
func (h *Holder) DeputyPowers(space string) []deputy.Power {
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

// DeputySpaces are the spaces in which the holder's deputy powers are the contract's business.
func (h *Holder) DeputySpaces() []string {
	for g := range h.Allows(subject.Pub) {
		if h.InDataPath() && h.Concerns(g) {
			return h.Spaces
		}
	}
	return nil
}

// possibleAccounts is the holder's account where that is known, else those whose stores it touches: a user JWT does not say which
// account of a contract its issuer is.
func (h *Holder) possibleAccounts(stores *deputy.Stores) (accounts []string) {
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
