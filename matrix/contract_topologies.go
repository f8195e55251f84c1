package matrix

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// placement reads the topologies. A contract without any gets one topology, with the accounts that it lists or else those of the base.
func (l *loader) placement(topologies, names source.Node) {
	if topologies.Given() {
		if names.Given() {
			names.Reject("accounts and topologies cannot be used together", "each topology lists its accounts")
		}
		l.topologies(topologies)
		return
	}
	base := l.builtin("topology").Map("name", "accounts")
	names = cmp.Or(names, base.Get("accounts"))
	t := &contract.Topology{Name: base.Get("name").Text(), Pos: names.Pos(), Default: true, Accounts: accounts(names)}
	if len(t.Accounts) > 0 {
		l.types.Home = t.Accounts[0]
	}
	t.Place, l.c.Topologies = map[string]string{"*": l.types.Home}, []*contract.Topology{t}
}

func (l *loader) topologies(n source.Node) {
	var def string
	names := map[string]bool{}
	for _, f := range n.Fields() {
		if !id(f, names, "topology") {
			continue
		}
		names[f.Name] = true
		m := f.Value.Map("default", "accounts", "closed", "place")
		t := &contract.Topology{Name: f.Name, Pos: f.Key.Pos(), Default: m.Get("default").Bool(), Accounts: accounts(m.Need("accounts")), Place: map[string]string{}}
		t.Closed = accountsOf(m.Get("closed"), t)
		if t.Default && def != "" {
			m.Get("default").Reject(fmt.Sprintf("topology %q is already the default, and there can be only one", def), "")
		} else if t.Default {
			def = f.Name
		}
		l.c.Topologies = append(l.c.Topologies, t)
		l.placings = append(l.placings, func() { l.places(t, m) })
	}
}

func accounts(n source.Node) []string {
	names := n.Strings()
	for _, item := range n.Elements() {
		name := textOf(item)
		if name == contract.SystemAccount {
			item.Reject(fmt.Sprintf("account %q is already in every topology; list only the accounts of the space", name), "")
		} else if name != "" && !contract.IsName(name) {
			item.Reject(fmt.Sprintf("account name %q is not valid; use a letter, then letters, digits, '-' or '_'", name), "")
		}
	}
	return names
}

// accountsOf reads a list of accounts of the topology.
func accountsOf(n source.Node, t *contract.Topology) []string {
	for _, item := range n.Elements() {
		accountIn(item, t)
	}
	return n.Strings()
}

// accountIn reads the name of one account of the topology.
func accountIn(n source.Node, t *contract.Topology) string {
	name := n.Text()
	if name != "" && !slices.Contains(t.Accounts, name) {
		n.Reject(fmt.Sprintf("account %q is not in topology %s; use one of %s", name, t.Name, strings.Join(t.Accounts, ", ")),
			source.Suggest(name, t.Accounts))
	}
	return name
}

// places reads which account of the topology each resource and profile is in.
func (l *loader) places(t *contract.Topology, m source.Map) {
	place := m.Need("place")
	for _, f := range place.Fields() {
		_, resource := l.c.Resources[f.Name]
		_, profile := l.c.Profiles[f.Name]
		if f.Name != "*" && !resource && !profile {
			known := slices.Concat(sorted.Keys(l.c.Resources), sorted.Keys(l.c.Profiles))
			f.Key.Undeclared(fmt.Sprintf("resource or profile %q", f.Name), "", source.Suggest(f.Name, known))
		}
		t.Place[f.Name] = accountIn(f.Value, t)
	}
	if _, rest := t.Place["*"]; place.IsMap() && !rest {
		place.Reject(`place needs the key "*", which names the account for everything that is not listed`, "")
	}
}

// declaredAccount reads an account name. The account must be in at least one topology, and in every topology of the list named in.
func (l *loader) declaredAccount(n source.Node, in []*contract.Topology) string {
	name := n.Text()
	if name == "" || name == contract.SystemAccount {
		return name
	}
	has := func(t *contract.Topology) bool { return slices.Contains(t.Accounts, name) }
	if !slices.ContainsFunc(l.c.Topologies, has) {
		var known []string
		for _, t := range l.c.Topologies {
			known = append(known, t.Accounts...)
		}
		n.Undeclared(fmt.Sprintf("account %q", name), "an account of a topology", source.Suggest(name, known))
		return name
	}
	for _, t := range in {
		if !has(t) {
			n.Reject(fmt.Sprintf("account %q is not in topology %s; use one of %s", name, t.Name, strings.Join(t.Accounts, ", ")),
				"name the topologies that have it: topologies: […]")
		}
	}
	return name
}

// declaredTopologies reads a list of topologies of the contract.
func (l *loader) declaredTopologies(n source.Node) []string {
	known := map[string]*contract.Topology{}
	for _, t := range l.c.Topologies {
		known[t.Name] = t
	}
	return declaredList(n, known, "topology")
}
