package matrix

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// The attributes by which an invariant can select stores and profiles. It then also guards those that are added later.
var (
	storeSelectorKeys   = []string{"account", "closed", "except"}
	profileSelectorKeys = []string{"account", "trust", "except"}
)

// selectStores reads the key "on".
func (l *loader) selectStores(inv *contract.Invariant, n source.Node) []string {
	return selected(inv, n, l.c.Resources, "resource", storeSelectorKeys, func(m source.Map) func(*contract.Resource) bool {
		placed := l.placedIn(m.Get("account"))
		closed := m.Get("closed").Bool()
		return func(r *contract.Resource) bool {
			return placed(r.ID, r.Home) && (!m.Has("closed") || r.Closed == closed)
		}
	})
}

// selectProfiles reads the key "profiles".
func (l *loader) selectProfiles(inv *contract.Invariant, n source.Node) []string {
	return selected(inv, n, l.c.Profiles, "profile", profileSelectorKeys, func(m source.Map) func(*contract.Profile) bool {
		placed := l.placedIn(m.Get("account"))
		trust := m.Get("trust").OneOf(trustNames...)
		return func(p *contract.Profile) bool { return placed(p.Name, p.Home) && (trust == "" || p.Trust == trust) }
	})
}

// placedIn returns a test of whether some topology places a store or profile in the account that n names. If n is absent, all pass.
func (l *loader) placedIn(n source.Node) func(id, home string) bool {
	account := l.declaredAccount(n, nil)
	return func(id, home string) bool {
		return account == "" || slices.ContainsFunc(l.c.Topologies, func(t *contract.Topology) bool { return t.Account(id, home) == account })
	}
}

// selected reads a selector, or a list of names and selectors. A selector is a map of attributes, which read turns into a test.
func selected[V any](inv *contract.Invariant, n source.Node, known map[string]V, noun string, keys []string,
	read func(source.Map) func(V) bool) (names []string) {
	if !n.Given() || !slices.ContainsFunc(n.OneOrMore(), source.Node.IsMap) {
		return declaredList(n, known, noun)
	}
	for _, item := range n.OneOrMore() {
		if !item.IsMap() {
			names = append(names, declared(item, known, noun))
			continue
		}
		m := item.Map(keys...)
		matches := read(m)
		except := declaredList(m.Get("except"), known, noun)
		chosen := slice.Filter(sorted.Keys(known), func(name string) bool { return matches(known[name]) && !slices.Contains(except, name) })
		if len(chosen) == 0 { // an empty list would stand for all
			item.Reject("the selector matches no "+noun, "")
		}
		names = append(names, chosen...)
		attributes, _ := json.Marshal(item.Value()) // texts, booleans and lists of texts
		inv.Selectors = append(inv.Selectors, noun+" "+strings.ReplaceAll(string(attributes), `"`, ""))
	}
	return sorted.Set(names)
}
