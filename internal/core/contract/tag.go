package contract

import (
	"slices"
	"strings"
)

// Tag is the name of the tag that says which contract a credential was minted from.
const Tag = "contract"

// OwnsTag reports whether a profile has its own parameter or tag with the name of [Tag].
func OwnsTag(p *Profile) bool {
	return slices.ContainsFunc(p.Tags, func(name string) bool { return strings.EqualFold(name, Tag) }) ||
		slices.ContainsFunc(p.Params, func(param *Param) bool { return strings.EqualFold(param.Name, Tag) })
}

// EndsInTag reports whether minting added [Tag] to these tags. The added tag comes last, whereas a parameter of that name sorts before
// "profile:". Code that identifies users by their tags must ignore it, because older credentials of the same user lack it.
func EndsInTag(tags []string) bool {
	return len(tags) > 1 && strings.HasPrefix(tags[len(tags)-1], Tag+":")
}
