// Package jwtplan makes the decisions that all targets with account JWTs share: which profile has which scoped signing key, who gets a
// credential, and whose credential is revoked. The target stores the results. Start in planner.go.
package jwtplan

import (
	"slices"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// Planner plans one run. The target fills in its current state, then calls PlanProfiles and PlanUsers.
type Planner struct {
	Req      target.Request
	Plan     *apply.Plan
	Topology *contract.Topology
	Old      *contract.Contract // the policy as last applied, with the new names of its profiles; or nil
	Renames  contract.Renames
	Diff     []apply.Item // the changes from Old to the new policy

	// For PlanProfiles.
	Issued        []keydir.Issued                      // credentials that are still valid
	MaxJWT        int                                  // the servers' max_payload; 0 if it is not known
	System        string                               // public key of the system account
	OwnSystemKeys bool                                 // true if the target itself plans the system account's keys
	Usable        func(keydir.ScopedKey) (bool, error) // false if the key's seed is lost for good
	NewKey        func(profile string) (string, error) // returns the public key

	// FormerTags names the tags that each signing key has stopped using. It is for a target whose keys sign users that are not on record.
	FormerTags map[string][]string

	// For PlanUsers.
	Roster   *keydir.Roster
	Accounts map[string]*Account // keyed by the account's public key
	Altered  map[string]bool     // names of the users whose JWT another program has signed again
	Unfiled  map[string]bool     // names of the users whose JWT the target has yet to store
	Marks    []string            // further tags for each credential

	// LosesRenewals is true if a restore can take the target back to before a renewal, so that revocations must be dated now. An nsc store
	// finds such credentials by their mark, and its change must stay the same while it waits for a signature.
	LosesRenewals bool

	// The results.
	Dropped   []string // signing keys to remove from their account
	Revoke    []keydir.Issued
	Orders    []UserOrder
	LockedOut []string // users who were removed, or whose credential may have leaked

	keys     map[string]keydir.ScopedKey // by name
	recorded map[string]bool             // the public keys in keys
	kept     map[string]bool             // those of them that an earlier run has made
	edited   map[[2]string]bool          // the kinds and names in Diff
	renamed  map[string]bool             // the new names of listed users
	due      []contract.User             // the user of each entry in Orders
	files    map[string][]byte
	written  []apply.Credential

	revokeIndex, issuedIndex userIndex
}

// New starts a plan. old is nil if the policy was never applied.
func New(req target.Request, plan *apply.Plan, old *contract.Contract) *Planner {
	topology, _ := req.Policy.Topology("")
	plan.Add(append(apply.Notes(old, req.Policy), apply.MovesByPlace(old, req.Policy)...)...)
	r := &Planner{Req: req, Plan: plan, Topology: topology, Old: contract.Renamed(old, req.Policy), Diff: apply.Diff(old, req.Policy),
		Roster: &keydir.Roster{}, Accounts: map[string]*Account{}, Altered: map[string]bool{}, Unfiled: map[string]bool{},
		files: map[string][]byte{}, keys: map[string]keydir.ScopedKey{}, recorded: map[string]bool{}, edited: map[[2]string]bool{},
		renamed: map[string]bool{}, kept: map[string]bool{}}
	r.Renames = contract.RenamesOf(old, req.Policy)
	plan.Logins.Renamed = r.Renames
	for _, item := range r.Diff {
		r.edited[[2]string{item.Kind, item.Name}] = true
	}
	return r
}

// Minter returns a credential.Minter that uses the request's clock and source of randomness.
func (r *Planner) Minter() credential.Minter {
	return credential.Minter{Context: r.Req.Context, Now: r.Req.Now, Rand: r.Req.Rand}
}

// AddKeys records scoped keys. The target adds those that it has, and PlanProfiles replaces them with the keys of the new policy.
func (r *Planner) AddKeys(keys ...keydir.ScopedKey) {
	for _, k := range keys {
		r.keys[k.Name], r.recorded[k.Key] = k, true
	}
}

// Keys returns the scoped keys, sorted by name.
func (r *Planner) Keys() []keydir.ScopedKey { return sorted.Values(r.keys) }

// Recorded reports whether key is on record as the scoped signing key of a profile.
func (r *Planner) Recorded(key string) bool { return r.recorded[key] }

// Account is the state of an account before the run.
type Account struct {
	Claims  *jwt.AccountClaims   // the version in the target
	Held    []*jwt.AccountClaims // the versions on the servers
	Signing string               // the key that must have signed full credentials; "" if any will do
}

// Trusts reports whether a key may sign users of the account.
func (a *Account) Trusts(key string) bool {
	return key == a.Claims.Subject || a.Claims.SigningKeys.Contains(key)
}

// Revokes reports whether the target or a server revokes a credential. a may be nil.
func (a *Account) Revokes(i keydir.Issued) bool {
	in := func(c *jwt.AccountClaims) bool { return IsRevoked(c.Revocations, i) }
	return a != nil && (in(a.Claims) || slices.ContainsFunc(a.Held, in))
}
