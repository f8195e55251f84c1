package cutover

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// The classes of a credential.
const (
	Old     = "old"
	New     = "new"
	Both    = "both"
	Unknown = "unknown"
)

// noSpace is the placeholder for a credential that names no space.
const noSpace = "cutover-sample"

// matcher finds the profiles of one contract that a credential fits, in any topology.
type matcher struct {
	placed []*grantee.Contract
	always map[[2]string]map[string][]subject.Grant // keyed by topology and profile, then by account
}

func newMatcher(c *contract.Contract) (*matcher, error) {
	m := &matcher{always: map[[2]string]map[string][]subject.Grant{}}
	for _, t := range c.Topologies {
		placed, err := grantee.NewContract(c, t.Name, noSpace)
		if err != nil {
			return nil, err
		}
		m.placed = append(m.placed, placed)
	}
	return m, nil
}

// profiles returns the profiles that grant every permission of the user. Tags can rule a profile out, but never make it fit.
func (m *matcher) profiles(u *inventory.User, space string) (fit []*contract.Profile) {
	c, tag, claimed := m.placed[0], u.Tags[contract.Tag], grantee.ClaimedProfile(u)
	if tag != "" && !contract.Continues(c.Contract, tag) {
		return nil
	}
	for _, p := range sorted.Values(c.Profiles) {
		fits := func(c *grantee.Contract) bool {
			return within(c, p, u, space) && (tag != "" && claimed != "" || m.complete(c, p, u, space))
		}
		if (claimed == "" || claimed == p.Name) && slices.ContainsFunc(m.placed, fits) {
			fit = append(fit, p)
		}
	}
	return fit
}

func within(c *grantee.Contract, p *contract.Profile, u *inventory.User, space string) bool {
	h := grantee.New(c, u)
	h.Profile, h.Space = p, space
	expected, err := h.Expected()
	if err != nil {
		return false
	}
	for g := range h.Allows(subject.Pub, subject.Sub) {
		if _, usable := h.Reaches(g, ">"); usable && expected.Rows(grantee.Dir(g.Dir), false, g.Entry) == nil {
			return false
		}
	}
	return true
}

// complete reports whether the user has the grants common to all users of the profile. Otherwise any user would fit a profile that allows all.
func (m *matcher) complete(c *grantee.Contract, p *contract.Profile, u *inventory.User, space string) bool {
	key := [2]string{c.Placed.Name, p.Name}
	if m.always[key] == nil {
		m.always[key] = commonGrants(c, p)
	}
	lacks := func(want subject.Grant) bool {
		return !subject.CoveredBy(subject.Pattern(strings.ReplaceAll(string(want.Pattern), noSpace, space)), allowed(u, want.Dir))
	}
	return slices.ContainsFunc(sorted.Values(m.always[key]), func(all []subject.Grant) bool { return !slices.ContainsFunc(all, lacks) })
}

func allowed(u *inventory.User, dir subject.Dir) (patterns []subject.Pattern) {
	for g := range u.May.Allows(dir) {
		patterns = append(patterns, g.Pattern)
	}
	return patterns
}

// commonGrants returns, for each account, the grants of a profile that depend on no parameter but the space.
func commonGrants(c *grantee.Contract, p *contract.Profile) map[string][]subject.Grant {
	common := map[string][]subject.Grant{}
	for n := range 2 {
		for _, h := range c.Samples(p, n) {
			own := slices.Collect(h.Allows(subject.Pub, subject.Sub))
			if _, seen := common[h.Account]; !seen {
				common[h.Account] = slices.Clone(own)
			}
			common[h.Account] = slices.DeleteFunc(common[h.Account], func(g subject.Grant) bool { return !slices.Contains(own, g) })
		}
	}
	return common
}

// classify determines which contract a user belongs to.
func (c *Cut) classify(u *inventory.User, old, next *matcher) *Credential {
	u = new(*u)
	u.Maker = nil // the audit spares such a user the contract, but a cutover compares every user with both contracts
	cred := newCredential(u)
	if u.May == nil || u.May.Unknown {
		cred.Why = "its permissions are not known: give the JWT of its account too"
		return cred
	}
	name := grantee.New(next.placed[0], u).Spaces[0]
	if name != noSpace {
		cred.Space = name
	}
	was, is := old.profiles(u, name), next.profiles(u, name)
	switch {
	case was != nil && is != nil:
		cred.Class, cred.Of = Both, []string{c.From, c.New.Name}
	case was != nil:
		cred.Class, cred.Of = Old, []string{c.From}
	case is != nil:
		cred.Class, cred.Of = New, []string{c.New.Name}
	case u.Generation == c.From: // another implementation's, which has more than the profile
		cred.Class, cred.Of, cred.Profiles = Old, []string{c.From}, []string{u.JWT.Name}
	case u.Tags[contract.Tag] != "":
		cred.Why = "its contract tag names neither contract, or its permissions do not fit the one that it names"
	default:
		if cred.Of = c.generations(u, next.placed[0].Space(name)); len(cred.Of) > 0 {
			cred.Class = Old
		} else {
			cred.Why = "it fits no profile of either contract"
		}
	}
	for _, p := range append(was, is...) {
		cred.Profiles = slice.AppendNew(cred.Profiles, p.Name)
	}
	return cred
}

// generations lists the older generations whose typical subjects (marks) all appear among the user's publish grants.
func (c *Cut) generations(u *inventory.User, space *grantee.Space) []string {
	lacks := func(mark subject.Pattern) bool {
		return !slices.ContainsFunc(allowed(u, subject.Pub), func(p subject.Pattern) bool { return subject.Covers(mark, p) })
	}
	names := []string{}
	for _, name := range sorted.Keys(c.Generations) {
		if marks, err := space.Patterns(c.Generations[name]); err == nil && !slices.ContainsFunc(marks, lacks) {
			names = append(names, name)
		}
	}
	return names
}
