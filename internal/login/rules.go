// Package login decides what a verified identity may do. The first rule that matches its claims names a profile, and the claims fill the
// profile's parameters. Start at [Rules.Decide] in decide.go. The package reads no files and no clock.
//
// A login arrives in service/admit.go, is verified by internal/login/identity, is decided here, and is minted in live. To add a kind of login,
// start in internal/login/identity/login_kinds.go.
package login

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/login/identity"
)

// Rules is a loaded logins file. It is safe for concurrent use, and must not be changed after the first decision.
type Rules struct {
	Name     string
	Space    string
	Contract *contract.Contract
	Topology *contract.Topology
	Issuers  []identity.Issuer
	List     []*Rule
	Reader   *Rule    // the profile and account that read required rows; nil if no rule has any
	Signs    []string // extra accounts for which the service gets a signing key, even if no rule uses them
	Revoked  []string // names of users whom no rule admits
	Files    []string // the files and directories that it was loaded from

	// ChosenID returns the inbox id that a client has chosen. If it is nil, that is the user name.
	ChosenID func(claims map[string]any, conn Connection) string
	// Barred reports whether to refuse an identity whose required rows do not show its revocation yet. It may be nil.
	Barred func(claims map[string]any) bool

	origin   Origin
	index    index
	judges   judges
	cache    cache
	versions sync.Map // see VersionTag
}

// Rule grants a profile to the identities of one issuer that meet its conditions, or refuses them.
type Rule struct {
	ID        string
	Pos       problem.Pos
	Issuer    string
	Kind      identity.Kind // the issuer's kind
	When      []Condition
	Refuses   bool // if set, Profile, Account and Params are empty
	Anyone    bool // the rule is meant to admit any client with a token from a public issuer
	Profile   *contract.Profile
	Account   string
	Params    map[string]any // values are [Template], string, bool, []any or map[string]any
	Wildcards []string       // parameters that may take wildcards from a claim
	MaxItems  int            // maximum length of a list claim that fills a parameter
	MaxBytes  int            // maximum length of a string in such a claim; some grammars have no limit
	ClientID  bool           // the client chooses the value of [InboxParam]
	Lifetime  time.Duration  // 0 means the profile's default
	Must      []*Must
}

// Default values of max_items and max_bytes.
const (
	DefaultMaxItems = 16
	DefaultMaxBytes = 64
)

// Connection is what the server reports of a connection.
type Connection struct {
	User    string // the user name of CONNECT, which the client chooses freely
	Name    string // the connection name of CONNECT, likewise
	UserKey string // the user key that the server generated; "" in a dry run
}

// The reasons for which the rules refuse a login.
const (
	NoRule        = "no_rule"
	ByRule        = "refused_by_rule"
	BadClaim      = "bad_claim"
	BadConnection = "bad_connection"
	NotGranted    = "not_granted"
	TooLarge      = "too_large"
	Expired       = identity.Expired
)

// Reasons lists the refusal reasons above, for metrics.
var Reasons = []string{NoRule, ByRule, BadClaim, BadConnection, NotGranted, TooLarge, Expired}

// Granting returns the rules that have a profile.
func (r *Rules) Granting() []*Rule {
	return slices.DeleteFunc(slices.Clone(r.List), func(rule *Rule) bool { return rule.Refuses })
}

// Accounts returns the accounts that logins are placed in, sorted.
func (r *Rules) Accounts() []string {
	return sorted.Set(slice.Map(r.Granting(), func(rule *Rule) string { return rule.Account }))
}

// SignedAccounts returns the accounts for which the service needs a key, sorted.
func (r *Rules) SignedAccounts() []string {
	return sorted.Set(r.Accounts(), r.Signs)
}

// Longest returns the maximum lifetime of a login. The token's expiry can shorten it.
func (r *Rule) Longest() time.Duration {
	l := r.Profile.Lifetime
	return min(cmp.Or(r.Lifetime, l.Default), cmp.Or(l.Max, l.Default))
}

// InboxParam returns the parameter that identifies one connection of a profile, or nil.
func InboxParam(p *contract.Profile) *contract.Param {
	for _, param := range p.Params {
		if param.Default == contract.DefaultUserKey && param.Type.Kind == contract.TypeScalar && !param.Type.Grammar.Dotted {
			return param
		}
	}
	return nil
}

// Profiles returns the names of the profiles that the rules grant, sorted.
func (r *Rules) Profiles() []string {
	return sorted.Set(slice.Map(r.Granting(), func(rule *Rule) string { return rule.Profile.Name }))
}

// Origin identifies what rules were loaded from.
type Origin struct {
	Version issuer.Version
	Logins  issuer.Logins
	Revoked []issuer.Revocation // beside the names in [Rules.Revoked]

	// Recorded returns rules that have the further revocations of the records. With anew, it looks at those again. It may be nil.
	Recorded func(anew bool) *Rules
}

// OriginOf returns the origin of some rules. Only their loader changes it.
func OriginOf(r *Rules) *Origin { return &r.origin }
