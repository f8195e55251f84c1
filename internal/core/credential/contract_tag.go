package credential

import (
	"errors"
	"slices"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/mint"
)

// withContractTag appends the tag that names the contract. It adds none for a policy. Nor does it if the profile or its template already
// uses that tag name, because the broker would then put the contract's name into subjects.
func (o Order) withContractTag(tags []string) []string {
	taken := func(t *compile.Tag) bool { return t.Name == contract.Tag }
	if o.Contract.Policy || contract.OwnsTag(o.Profile) || o.Template != nil && slices.ContainsFunc(o.Template.Tags, taken) {
		return tags
	}
	return append(slices.Clip(tags), contract.Tag+":"+o.Contract.Name)
}

// Measure returns the tags that minting writes for a set, and the size of its JWT.
func Measure(c *contract.Contract, p *contract.Profile, set *compile.PermissionSet, tags []string) ([]string, int, error) {
	tagged := Order{Contract: c, Profile: p}.withContractTag(tags)
	size, err := mint.Size(set, p, tagged)
	if err == nil && size <= c.GateOf(p) {
		return tagged, size, nil
	}
	size, err = mint.Size(set, p, tags)
	return tags, size, err
}

// mintTagged mints a credential with the tag that names the contract, or without it if the JWT would then exceed its size limit.
func (o Order) mintTagged(issuer *mint.Issuer, r mint.Request) (*mint.Credential, error) {
	tagged := r
	tagged.Tags = o.withContractTag(r.Tags)
	cred, err := issuer.Mint(tagged)
	if errors.As(err, new(*mint.GateError)) {
		return issuer.Mint(r)
	}
	return cred, err
}
