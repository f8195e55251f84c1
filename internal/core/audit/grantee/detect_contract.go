package grantee

import (
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// findPrefixes finds the prefixes that identify the contract's subjects and buckets.
func (c *Contract) findPrefixes() {
	for _, symbol := range sorted.Values(c.Symbols) {
		before, _, ok := strings.Cut("."+symbol.Source+".", ".{"+compile.SpaceParam+"}.")
		if ok && !strings.Contains(before, "{") {
			c.spacePrefixes = append(c.spacePrefixes, (before + ".")[1:])
		}
	}
	for _, r := range sorted.Values(c.Resources) {
		// Use only buckets. A stream name such as ORDERS is too common to identify a contract.
		if fixed, _, ok := strings.Cut(r.Name.Source, "{"); r.Bucket && ok && strings.Contains(fixed, "_") {
			c.bucketPrefixes = append(c.bucketPrefixes, "."+fixed, ".KV_"+fixed)
		}
	}
}

// owns reports whether a subject names a space or a bucket of the contract.
func (c *Contract) owns(p subject.Pattern) bool {
	text := string(p)
	return slices.ContainsFunc(c.spacePrefixes, func(prefix string) bool { return prefix != "" && strings.HasPrefix(text, prefix) }) ||
		strings.HasPrefix(text, "$") && slices.ContainsFunc(c.bucketPrefixes, func(prefix string) bool { return strings.Contains(text, prefix) })
}

// firstOwned returns the first allow entry that the contract owns, or "".
func (c *Contract) firstOwned(may *inventory.Powers) subject.Pattern {
	if may != nil {
		for g := range may.Allows(subject.Pub, subject.Sub) {
			if c.owns(g.Pattern) {
				return g.Pattern
			}
		}
	}
	return ""
}

// Evidence describes the first sign that the audited input was made from this contract, or returns "".
func (c *Contract) Evidence(e *inventory.Estate) string {
	for _, u := range e.Users {
		if u.Set != nil && u.Set.Contract == c.Name {
			return u.At.File + " is compiled from it"
		}
		if u.JWT != nil && c.mayHaveMinted(u) {
			for _, tag := range u.JWT.Tags { // use the raw tags, so that a second profile tag cannot hide the first
				if name, ok := strings.CutPrefix(tag, ProfileTag+":"); ok && c.Profiles[name] != nil {
					return u.At.File + " states its profile " + name
				}
			}
		}
		if p := c.firstOwned(u.May); p != "" {
			return u.At.File + " names " + u.Server.Hide(string(p))
		}
	}
	for _, a := range e.Accounts {
		subjects := c.subjectsOf(a)
		if i := slices.IndexFunc(subjects, c.owns); i >= 0 {
			return a.At.File + " names " + a.Server.Hide(string(subjects[i]))
		}
	}
	return ""
}

// mayHaveMinted reports whether more than the name of a profile, which anybody may use, ties a credential to the contract.
func (c *Contract) mayHaveMinted(u *inventory.User) bool {
	if u.Tags[contract.Tag] != "" {
		return c.OtherContract(u) == ""
	}
	return u.Tags[compile.SpaceParam] != "" || slices.Contains(u.DoubledTags, compile.SpaceParam)
}

// subjectsOf lists the subjects of an account that may belong to the contract, sorted.
func (c *Contract) subjectsOf(a *inventory.Account) []subject.Pattern {
	subjects := []subject.Pattern{c.firstOwned(a.Defaults)}
	for _, x := range a.Exports {
		subjects = append(subjects, x.Subject)
	}
	for _, in := range a.Imports {
		subjects = append(subjects, in.Subject)
	}
	if a.JWT != nil {
		for _, key := range a.JWT.SigningKeys {
			if scope, ok := key.(*jwt.UserScope); ok {
				subjects = append(subjects, c.firstOwned(inventory.NewPowers(scope.Template.Permissions)))
			}
		}
	}
	slices.Sort(subjects)
	return subjects
}

// MaxSpaces limits the number of spaces in which one credential is checked. A real credential names one.
const MaxSpaces = 16

// findSpaces finds the space that a grantee's credential states, and the spaces that its permission entries name. If there are none, the
// grantee is checked in the sample space, since its wildcards reach every space equally.
func (h *Grantee) findSpaces() {
	c, named := h.Contract, map[string]bool{}
	for _, prefix := range c.spacePrefixes {
		for g := range h.Allows(subject.Pub, subject.Sub) {
			rest, ok := strings.CutPrefix(string(g.Pattern), prefix)
			if space, _, _ := strings.Cut(rest, "."); ok && space != h.Space && !named[space] && c.IsSpace(space) {
				named[space] = true
			}
		}
	}
	if h.Spaces = sorted.Keys(named); c.IsSpace(h.Space) {
		h.Spaces = slices.Insert(h.Spaces, 0, h.Space)
	}
	h.ofContract = h.Profile != nil || c.IsSpace(h.Space) || c.firstOwned(&h.Powers) != ""
	if len(h.Spaces) == 0 {
		h.Spaces = []string{c.SampleSpace}
	}
	h.NamedSpaces, h.Spaces = len(h.Spaces), h.Spaces[:min(len(h.Spaces), MaxSpaces)]
}

// Concerns reports whether the contract applies to a grant. It does if the grantee names a profile, space or subject of the contract, or if
// the grant reaches one of the contract's stores. So omitting a tag exempts no credential.
func (h *Grantee) Concerns(g subject.Grant) bool {
	if h.Contract == nil || h.System && h.Profile == nil {
		return false
	}
	return h.ofContract || g.Pattern == "" || slices.ContainsFunc(h.Spaces, func(space string) bool {
		return len(h.Contract.Space(space).Stores.Touched(&subject.Permissions{}, subject.Allow(subject.Pub, g.Pattern))) > 0
	})
}

// StatedContract returns the name of the contract that the users state, in a tag or in a compiled set. Only users with a profile count. It
// returns "" if they disagree, so that one credential cannot choose the rules for the others.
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

// OtherContract returns the contract named in a user's tag. It returns "" if that is c or one that c continues. c may be nil.
func (c *Contract) OtherContract(u *inventory.User) string {
	name := u.Tags[contract.Tag]
	if c == nil || c.Policy || contract.Continues(c.Contract, name) {
		return ""
	}
	if p := c.ProfileOf(u); p != nil && contract.OwnsTag(p) {
		return ""
	}
	return name
}
