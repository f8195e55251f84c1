package matrix

import (
	"cmp"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/profiles"
)

var (
	rowID   = lazy.Regexp(`^[A-Z][A-Z0-9]*(-[A-Z0-9]+)*$`)
	rowKeys = slices.Concat([]string{"id", "cite", "profile", "except", "effect", "account", "topologies", "each", "when", "class", "residuals",
		"exception", "unbound", "waivers"}, opKeys)
)

// rows reads the row files in the order of their names.
func (l *loader) rows(files []source.Node) {
	for _, file := range files {
		for _, n := range file.Items() {
			l.row(n, "")
		}
	}
}

// profileRows reads the rows that are written inside profiles.
func (l *loader) profileRows() {
	for _, d := range l.decls {
		if d.Overlay != l.overlay {
			continue
		}
		for _, n := range d.Rows.Items() {
			l.row(n, d.Name)
		}
	}
}

// rowReader reads one row; envs are the scopes of its profiles, in name order.
type rowReader struct {
	l    *loader
	m    source.Map
	row  *contract.Row
	envs []*env
}

// row reads a row. inside is the profile in which it is written, or "".
func (l *loader) row(n source.Node, inside string) {
	if n.Has("withdrawn") {
		l.withdrawal(n, inside)
		return
	}
	n = n.InRow(n.Peek("id"))
	keys := rowKeys
	if n.Has("duty") {
		keys = dutyKeys
	}
	r := &rowReader{l: l, m: n.Map(keys...), row: &contract.Row{Pos: n.Pos(), Overlay: l.overlay}}
	if !n.IsMap() {
		return
	}
	r.identity()
	r.profiles(inside)
	if n.Has("duty") {
		r.duty()
		return
	}
	r.place()
	r.eaches()
	r.conditions()
	r.operation()
	l.c.Rows = append(l.c.Rows, r.row)
}

func (r *rowReader) identity() {
	id := r.m.Need("id")
	r.row.ID = matching(id, rowID(), rowIDWant)
	if first, twice := r.l.rowAt[r.row.ID]; twice {
		again(id, "row id is used twice", "another id", first)
	} else if r.row.ID != "" {
		r.l.rowAt[r.row.ID] = id.Pos()
	}
	r.row.Cite = profiles.Cite(r.m.Get("cite"))
	r.row.Class = cmp.Or(r.l.stated(r.m, "class").OneOf(contract.ClassMediated, contract.ClassDirect), contract.ClassDirect)
	r.row.Deny = r.m.Get("effect").OneOf("deny") != ""
	r.row.Residuals = declaredList(r.m.Get("residuals"), r.l.c.Residuals, "residual")
	r.row.Waivers = r.l.waivers(r.m.Get("waivers"), false)
	r.row.Exception = r.m.Get("exception").Text()
	r.unbound(r.m.Get("unbound"))
}

// unbound reads "unbound": the text for placeholders of a kind's key that have no value. It may be given in the row or inside its "kv".
func (r *rowReader) unbound(n source.Node) {
	if !n.Given() {
		return
	}
	if r.row.Unbound != "" {
		n.Reject("unbound is given twice; write it either in the row or inside kv", "")
	}
	r.row.Unbound = n.OneOf("*")
}

// profiles reads the row's profiles and opens a scope for each. A share row has no profile, because it belongs to accounts.
func (r *rowReader) profiles(inside string) {
	n := r.m.Get("profile")
	if e := r.m.Get("except"); e.Given() && textOf(n) != "*" {
		e.Reject(`except can be used only with profile: "*"; otherwise list the profiles that have the row`, "")
	}
	switch {
	case inside != "":
		if other := cmp.Or(n, r.m.Get("share")); other.Given() {
			other.Reject("a row inside profile "+inside+" cannot have the key "+other.Name(), "move the row to a file rows*.yaml")
		}
		r.row.Profiles = []string{inside}
	case r.m.Get("share").Given():
		for _, key := range []string{"profile", "effect", "account"} {
			if v := r.m.Get(key); v.Given() {
				v.Reject(key+" cannot be used on a share, which belongs to accounts", "")
			}
		}
		r.envs = []*env{r.l.spaceEnv()}
		return
	case textOf(n) == "*" && r.l.overlay:
		n.Reject(`profile "*" is not allowed in an overlay; name the profiles`, "it would change every credential of "+r.l.c.Base.Name)
		return
	case textOf(n) == "*":
		r.row.Profiles = []string{"*"}
		r.row.Except = declaredList(r.m.Get("except"), r.l.c.Profiles, "profile")
		for _, name := range sorted.Keys(r.l.envs) {
			if !slices.Contains(r.row.Except, name) {
				r.open(name)
			}
		}
		return
	case n.IsList():
		r.row.Profiles = declaredList(n, r.l.c.Profiles, "profile")
	default:
		if name := declared(r.m.Need("profile"), r.l.c.Profiles, "profile"); name != "" {
			r.row.Profiles = []string{name}
		}
	}
	for _, name := range slices.Sorted(slices.Values(r.row.Profiles)) {
		if name == "*" {
			n.Reject(`"*" cannot be listed with other profiles`, "")
		}
		r.open(name)
	}
}

// open adds a copy of a profile's scope to r.envs. It is a copy so that this row's conditions do not affect other rows.
func (r *rowReader) open(name string) {
	if e, ok := r.l.envs[name]; ok {
		e = e.given(false)
		e.unbound = r.row.Unbound != "" || r.m.Get("kv").Has("unbound")
		r.envs = append(r.envs, e)
	}
}

// place reads the account and the topologies of the row.
func (r *rowReader) place() {
	r.row.Topologies = r.l.declaredTopologies(r.m.Get("topologies"))
	r.row.Account = r.l.declaredAccount(r.m.Get("account"), nil)
}

// applies returns the topologies to which the row applies.
func (r *rowReader) applies() []*contract.Topology {
	return slices.DeleteFunc(slices.Clone(r.l.c.Topologies), func(t *contract.Topology) bool { return !r.row.In(t.Name) })
}

// subject reads a template that becomes a subject below a prefix.
func (r *rowReader) subject(n source.Node, prefix string) contract.Template {
	t, ok := profiles.Template(n)
	if ok {
		r.l.checkBelow(prefix, n, t, r.envs...)
	}
	return t
}

// name reads a template that becomes one token.
func (r *rowReader) name(n source.Node) contract.Template {
	t, ok := profiles.Template(n)
	if ok {
		r.l.checkName(n, t, r.envs...)
	}
	return t
}
