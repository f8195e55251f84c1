package holder

import (
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/inventory"
)

// StatedContract returns the contract that all users with a profile name, in a tag or in a compiled set. It returns "" if they differ, so
// that one credential cannot choose the rules for the others.
func StatedContract(e *inventory.Estate) (name string) {
	for _, u := range e.Users {
		stated := u.Tags[contract.Tag]
		if u.Set != nil {
			stated = u.Set.Contract
		}
		if ClaimedProfile(u) == "" {
			continue
		}
		if stated == "" || name != "" && stated != name {
			return ""
		}
		name = stated
	}
	return name
}

// OtherContract returns the contract that a user's tag names if that is neither this one nor its base, else "". c may be nil.
func (c *Contract) OtherContract(u *inventory.User) string {
	name := u.Tags[contract.Tag]
	if c == nil || c.Policy || name == c.Name || c.Base != nil && name == c.Base.Name {
		return ""
	}
	if p := c.ProfileOf(u); p != nil && contract.OwnsTag(p) {
		return ""
	}
	return name
}
