package guards

import (
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/needs"
	"github.com/cotalctl/cotalctl/internal/tool/diff"
)

// addTighterLogins adds the edits of a profile that can lock its users out although its rows stay. Tighter terms for people are the
// point of such an edit, but a process cannot adapt to them.
func (all *Changes) addTighterLogins() {
	for _, was := range sorted.Values(all.base.Profiles) {
		is := all.next.Profiles[was.Name]
		if is == nil || was.Builtin {
			continue
		}
		edits := refusedParameters(was, is)
		processes := all.processes(was.Name, "")
		if len(processes) > 0 {
			edits = append(edits, all.tighterTerms(was, is)...)
		}
		if len(edits) > 0 {
			says := strings.Join(edits, ", ") + ", which may refuse a login" + strings.TrimPrefix(needs.NeededBy(processes), ",")
			all.add(was.Name+"/login", Finding(checks.ChangedGuard, "profile "+was.Name, says, is.Pos), diff.Canonical(is))
			all.profiles = append(all.profiles, was.Name)
		}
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

// refusedParameters says why a request that was valid for a profile may now be refused.
func refusedParameters(was, is *contract.Profile) (edits []string) {
	named := func(p *contract.Profile, name string) *contract.Param {
		return slice.Find(p.Params, func(param *contract.Param) bool { return param.Name == name })
	}
	required := func(param *contract.Param) bool { return param != nil && !param.Optional && param.Default == nil }
	for _, param := range was.Params {
		if named(is, param.Name) == nil {
			edits = append(edits, "no longer takes the parameter "+param.Name)
		}
	}
	for _, param := range is.Params {
		if required(param) && !required(named(was, param.Name)) {
			edits = append(edits, "now requires the parameter "+param.Name)
		}
	}
	return edits
}
