package invariants

import (
	"slices"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Ownership is one profile under one key of a declaration of owners.
type Ownership struct {
	*contract.Invariant
	Key, Profile string
}

// Unserved lists the owners that can do nothing of what they are listed for. If the samples of a profile leave a doubt, it asks more for
// further allows that count.
func (rules *Rules) Unserved(samples []*grantee.Grantee, more func(*contract.Profile) []compile.Grant) (unserved []Ownership) {
	var listed []Ownership
	for _, r := range rules.All {
		for _, key := range sorted.Keys(r.Listed) {
			for _, profile := range r.Listed[key] {
				listed = append(listed, Ownership{r.Invariant, key, profile})
			}
		}
	}
	byProfile := slice.Group(listed, func(o Ownership) string { return o.Profile })
	index := rules.selection(func(r *Rule) bool { return r.Kind == contract.Owners })
	var near []*Family
	for _, users := range sorted.Values(slice.Group(samples, (*grantee.Grantee).ProfileName)) {
		open := byProfile[users[0].Profile.Name]
		serve := func(may *subject.Permissions, g subject.Grant) {
			if len(open) == 0 {
				return
			}
			near = index.near(near[:0], g)
			for _, f := range near {
				open = slices.DeleteFunc(open, func(o Ownership) bool {
					return o.Invariant == f.rule.Invariant && slices.Contains(contract.ActionsOf(o.Key), f.verb) && may.CanReach(g, f.Pattern)
				})
			}
		}
		for _, h := range users {
			for g := range h.Allows(subject.Pub, subject.Sub) {
				serve(&h.Permissions, g)
			}
		}
		if len(open) == 0 {
			continue
		}
		for _, g := range more(users[0].Profile) {
			dir := subject.Pub
			if g.Dir == compile.Sub {
				dir = subject.Sub
			}
			serve(&subject.Permissions{}, subject.Grant{Entry: g.Entry, Dir: dir})
		}
		unserved = append(unserved, open...)
	}
	return unserved
}
