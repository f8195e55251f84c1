package credential

import (
	"errors"
	"slices"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/mint"
)

// withContractTag is [mint.WithContractTag], unless the template of a scoped key reads a tag of that name.
func (o Order) withContractTag(tags []string) []string {
	if o.Template != nil && slices.ContainsFunc(o.Template.Tags, func(t *compile.Tag) bool { return t.Name == contract.Tag }) {
		return tags
	}
	return mint.WithContractTag(o.Contract, o.Profile, tags)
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
