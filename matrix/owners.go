package matrix

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/profiles"
)

var familyKeys = []string{"subjects", contract.ActWrite, contract.ActRead, "code", "was", "cite"}

// ownerKeys returns the keys of a store's owners.
func ownerKeys() []string {
	verbs := slice.Filter(contract.VerbNames(), func(name string) bool { return len(contract.ActionsOf(name)) > 0 })
	return append([]string{contract.ActWrite, contract.ActRead, contract.ActSubscribe, "inspect", "code", "was", "cite"}, verbs...)
}

// ownedStore is a store with its key "owners", which is read once the profiles and roles are known.
type ownedStore struct {
	*contract.Resource
	at        problem.Pos // of the key
	owners    source.Map
	inspected bool
}

func (l *loader) noteOwners(r *contract.Resource, store source.Map) {
	if !store.Get("owners").Given() {
		return
	}
	fields := store.Entries()
	key := fields[slices.IndexFunc(fields, func(f source.Field) bool { return f.Name == "owners" })].Key
	m := store.Get("owners").Map(ownerKeys()...)
	inspect := m.Get("inspect")
	l.owned = append(l.owned, ownedStore{r, key.Pos(), m, !inspect.Given() || inspect.Bool()})
}

// owners turns the owners of each store and subject family into an invariant. It never looks at the rows, which the invariant checks.
func (l *loader) owners() {
	for _, s := range l.owned {
		l.storeOwners(s)
	}
	l.owned = nil
	for _, f := range l.ownedFamilies.Fields() {
		if id(f, l.c.Resources, "family") {
			l.familyOwners(f)
		}
	}
}

func (l *loader) newOwners(of string, at problem.Pos, m source.Map) *contract.Invariant {
	inv := &contract.Invariant{Code: "OWN-" + upperWords(of), Pos: at, Overlay: l.overlay, Kind: contract.Owners, Severity: "error", Of: of,
		Owners: map[string][]string{}, Listed: map[string][]string{}}
	l.addInvariant(inv, m)
	return inv
}

// storeOwners reads who may do what with a store. What it does not list is for no profile.
func (l *loader) storeOwners(s ownedStore) {
	inv := l.newOwners(s.ID, s.at, s.owners)
	inv.Cite = cmp.Or(profiles.Cite(s.owners.Get("cite")), s.Cite)
	inv.On = []string{s.ID}
	inv.Families = s.Subjects
	if s.Bucket {
		inv.Families = []contract.Template{joinTemplate("$KV.", s.Name.Source, ".>")}
	}
	allow := func(actions []string, names ...string) {
		for _, action := range actions {
			inv.Owners[action] = sorted.Set(inv.Owners[action], names)
		}
	}
	s.owners.Need(contract.ActWrite)
	for _, key := range ownerKeys() {
		if actions := contract.ActionsOf(key); len(actions) > 0 {
			allow(actions, l.ownerList(inv, s.owners, key)...)
		}
	}
	for _, role := range storeRoles {
		if p := l.c.Profiles[l.c.Roles[role]]; p != nil {
			allow(l.dutyActions(role, p, s), p.Name)
		}
	}
}

// familyOwners reads who may publish and subscribe on some subjects. Families may nest, so a missing key restricts nothing.
func (l *loader) familyOwners(f source.Field) {
	m := f.Value.Map(familyKeys...)
	inv := l.newOwners(f.Name, f.Key.Pos(), m)
	inv.Cite = profiles.Cite(l.stated(m, "cite"))
	inv.Families = l.familyList(m.Need("subjects").Items())
	if m.IsMap() && !m.Has(contract.ActWrite) && !m.Has(contract.ActRead) {
		m.Reject("a family needs the key write or read", "")
	}
	if m.Get(contract.ActWrite).Given() {
		inv.Owners[contract.ActWrite] = l.ownerList(inv, m, contract.ActWrite)
	}
	if m.Get(contract.ActRead).Given() {
		inv.Owners[contract.ActSubscribe] = l.ownerList(inv, m, contract.ActRead)
	}
}

// ownerList reads the profiles under one key of the owners. The list may be empty.
func (l *loader) ownerList(inv *contract.Invariant, owners source.Map, key string) []string {
	n := owners.Get(key)
	if !n.Given() || n.IsList() && len(n.Elements()) == 0 {
		return nil
	}
	inv.Listed[key] = declaredList(n, l.c.Profiles, "profile")
	return inv.Listed[key]
}

var wordBreak = lazy.Regexp(`([a-z0-9])([A-Z])`)

// upperWords spells an id as row ids and codes are spelt: deliveryLease becomes DELIVERY-LEASE.
func upperWords(id string) string {
	words := strings.ToUpper(wordBreak().ReplaceAllString(id, "$1-$2"))
	return strings.Trim(notInRowID().ReplaceAllString(words, "-"), "-")
}
