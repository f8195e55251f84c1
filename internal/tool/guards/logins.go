package guards

import (
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/needs"
	"github.com/cotalctl/cotalctl/internal/tool/diff"
)

// addTighterLogins adds the edits that can lock users out although their rows stay. Nothing tells a limit that is intended from a slip.
// Each has a name of its own, so that the digests of other changes of the declaration stay as 1.0.0 wrote them.
func (all *Changes) addTighterLogins() {
	found := diff.Narrowed(all.base.Version, all.next)
	for _, was := range sorted.Values(all.base.Profiles) {
		is := all.next.Profiles[was.Name]
		if is == nil || was.Builtin {
			continue
		}
		if edits := all.tighterTerms(was, is); len(edits) > 0 {
			found = append(found, diff.GuardChange{Kind: "profile", Name: was.Name, What: strings.Join(edits, ", "), At: is.Pos, Value: diff.Canonical(is)})
		}
	}
	for _, c := range found {
		if c.Kind == "profile" {
			c.What += ", which may refuse a login" + strings.TrimPrefix(needs.NeededBy(all.processes(c.Name, "")), ",")
		}
		all.addGuard(c.Name+"/tighter", c)
	}
}

func (all *Changes) tighterTerms(was, is *contract.Profile) []string {
	terms := contract.LoginTerms(was)
	terms.Lifetime = contract.LongestLife(was)
	keys := contract.Exceeded(terms, is)
	if is.Lifetime.Default < was.Lifetime.Default {
		keys = slice.AppendNew(keys, contract.TermLifetime)
	}
	if all.next.GateOf(is) < all.base.GateOf(was) {
		keys = append(keys, "gate")
	}
	return slice.Map(keys, func(key string) string { return "tightens its " + key })
}
