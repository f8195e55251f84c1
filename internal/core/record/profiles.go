package record

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// FindProfile returns the named profile, or a usage error with a suggestion. It refuses a profile that the policy declares with as_found.
func FindProfile(c *contract.Contract, name string) (*contract.Profile, error) {
	if contract.FoundProfile(c, name) != nil {
		return nil, exit.Refused(fmt.Errorf("profile %s is as found, and so grants nothing", name),
			"rename as_found to at_most and add operations, by hand or with cotalctl learn")
	}
	p, ok := c.Profiles[name]
	if !ok {
		names := contract.DeclaredProfiles(c)
		return nil, exit.Usage(fmt.Errorf("%s has no profile %q; its profiles are %s", c.Name, name, strings.Join(names, ", ")),
			source.Suggest(name, names))
	}
	return p, nil
}

// AccountOf returns the account for which to compile or mint a profile. An empty name selects the profile's own account. Any other name must be an
// account in which the profile has rows.
func AccountOf(c *contract.Contract, t *contract.Topology, p *contract.Profile, name string) (string, error) {
	accounts := compile.Accounts(c, t, p)
	if name == "" {
		return accounts[0], nil
	}
	if !slices.Contains(accounts, name) {
		return "", exit.Usage(fmt.Errorf("profile %s has no rows in account %q; it has rows in: %s", p.Name, name, strings.Join(accounts, ", ")),
			source.Suggest(name, accounts))
	}
	return name, nil
}

// Names of the contract's lifecycles that cotalctl has a command for.
const (
	Principal = "principal" // one combination of owner, actor, uid and role
	Endpoint  = "endpoint"  // an endpoint with one instance
	Instance  = "instance"  // an instance without its endpoint
)

// Ledgered reports whether a profile is untrusted and has a principal. If the space has an authority plane, only the plane may issue credentials of
// such a profile, and it enters them in its ledger, the list of the credentials that it has issued.
func Ledgered(p *contract.Profile) bool {
	return p.Trust == contract.TrustUntrusted && slices.Contains(p.Tags, Principal)
}

// OfInstance reports whether a profile belongs to an instance of an endpoint. The plane controls such credentials too, and has them in its ledger.
func OfInstance(p *contract.Profile) bool {
	return slices.Contains(p.Tags, Endpoint) && slices.Contains(p.Tags, Instance) && !slices.Contains(p.Tags, "uid")
}

// ActivateHint is the hint for [OnlyByPlane] if the credential is for a principal.
const ActivateHint = "ask the plane: cotalctl principal activate NAME -o FILE"

// OnlyByPlane returns the refusal to mint a credential that only the space's authority plane may issue.
func OnlyByPlane(space string, p *contract.Profile, hint string) error {
	return exit.Refused(fmt.Errorf("space %s has an authority plane, and a minted %s would have no entry in its ledger", space, p.Name),
		hint+"; see cotalctl explain plane")
}

// RequireRole fails unless the contract names a profile for the role.
func RequireRole(c *contract.Contract, role string) error {
	if c.Roles[role] != "" {
		return nil
	}
	return exit.Failed(fmt.Errorf("contract %s has no profile with the role %s", c.Name, role), "name one under roles: in its contract.yaml")
}

// NoScoped returns the usage error for a scoped key that the space does not have.
func NoScoped(info keydir.SpaceInfo, space, name string) error {
	has := "it has none"
	if len(info.Scoped) > 0 {
		names := slice.Map(info.Scoped, func(k keydir.ScopedKey) string { return k.Name })
		has = "its scoped keys are " + strings.Join(names, ", ")
	}
	return exit.Usage(fmt.Errorf("space %s has no scoped key %q; %s", space, name, has),
		"make it: cotalctl provision scoped "+name+" --space "+space)
}

// NoTemplate turns err into a refusal if a row cannot be part of a scoped key's template. Other errors are reported as bad input.
func NoTemplate(err error) error {
	if probs, ok := errors.AsType[problem.Problems](err); ok && slices.ContainsFunc(probs, func(p *problem.Problem) bool { return p.Row != "" }) {
		return exit.Refused(err, "")
	}
	return credential.BadInput(err)
}

// HasSystemKey reports whether a profile is minted with a scoped key of the system account. See
// docs/design/compiler.md#policy-profiles-in-the-system-account.
func HasSystemKey(c *contract.Contract, t *contract.Topology, p *contract.Profile) bool {
	return c.Policy && !p.Builtin && t.Account(p.Name, p.Home) == contract.SystemAccount
}

// MintedWithDirectory reports whether a profile's only credential is the one that the directory keeps in creds/.
func MintedWithDirectory(c *contract.Contract, t *contract.Topology, p *contract.Profile) bool {
	return t.Account(p.Name, p.Home) == contract.SystemAccount && !HasSystemKey(c, t, p)
}

// SystemRole returns the role of a profile's scoped system key. It starts with the space's name, because all spaces share the system account.
func SystemRole(space, profile string) string { return space + "/" + profile }
