package matrix

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// baseState records what the base declares before its overlay is read.
type baseState struct {
	names      map[string]bool // names that its templates can bind, and the literals of its rows
	derivable  map[string]bool // placeholders in the keys of its kinds
	consumers  []string
	lifecycles []string
	rows       []*contract.Row
}

// extend reads an overlay, which adds to the contract already loaded and changes none of its declarations. It refuses anything that would
// change the meaning of the base's templates, and features that no overlay needs. The compiler, which knows the subjects, checks what the
// overlay's rows grant.
func (l *loader) extend(b *bundle) {
	root := b.contract.Map("contract", "extends", "subjects", "topologies", "grammars", "records", "variants", "kinds", "residuals",
		"settings", "lifecycles", "waivers")
	base := l.baseState()
	l.overlay, l.r, l.taken = true, b.r, base.names
	l.types.ConnID = nil // an overlay declares all parameters of its profiles
	l.c.Base = &contract.Base{Name: l.c.Name, Symbols: sorted.Keys(l.c.Symbols)}
	l.c.Name = matching(root.Need("contract"), contractName(), `a name such as "acme-v1"`)
	if slices.Contains(EmbeddedNames(), l.c.Name) {
		root.Get("contract").Reject(fmt.Sprintf("contract %q ships with the tool; give the overlay another name", l.c.Name), "")
	}
	l.overlayNames(root, b.resources, base)
	l.grammars(root.Get("grammars"))
	l.symbols(root.Get("subjects"))
	l.kinds(root.Get("kinds"))
	l.residuals(root.Get("residuals"))
	l.choices(root.Get("settings"))
	l.resources(b.resources)
	l.records(root.Get("records"), root.Get("variants"))
	l.profiles(b.profiles)
	l.rows(b.rows)
	l.profileRows()
	l.lifecycles(root.Get("lifecycles"))
	l.overlayPlaces(root.Get("topologies"))
	l.owners()
	l.invariants(b.invariants)
	l.guards(b)
	l.c.Waivers = append(l.c.Waivers, l.waivers(root.Get("waivers"), true)...)
	if b.fixtures.Given() {
		b.fixtures.Reject("an overlay cannot have fixtures", "fixtures belong to the contract that it extends")
	}
	l.later(l.gates)
	l.later(l.kindsApart)
	l.later(func() {
		l.overlayProfiles(base)
		l.overlayResources(base)
		l.overlayLifecycles(base)
		l.overlayRows()
		l.overlayAccounts()
	})
}

func (l *loader) baseState() baseState {
	base := baseState{names: l.names(), derivable: map[string]bool{}, consumers: sorted.Keys(l.c.Consumers),
		lifecycles: sorted.Keys(l.c.Lifecycles), rows: slices.Clone(l.c.Rows)}
	for name := range l.c.Resources {
		base.names[name] = true
	}
	for name := range l.c.Symbols {
		base.names[name] = true
	}
	for name := range l.bound {
		base.names[name] = true
	}
	for _, p := range l.c.Profiles {
		if p.Family != nil {
			base.names[p.Family.Param] = true
		}
	}
	for _, row := range l.c.Rows {
		for _, e := range row.Each {
			base.names[e.As] = true
			for _, lit := range e.Literals {
				base.names[lit.Text.Source] = true
			}
		}
	}
	for _, k := range l.c.Kinds {
		for _, path := range k.Key.Paths() {
			base.derivable[path[0]] = true
		}
	}
	return base
}

// overlayNames refuses a symbol or resource whose name a template of the base already uses, such as an optional parameter or a literal of
// an "each" list. The template would resolve to the new declaration.
func (l *loader) overlayNames(root source.Map, resources source.Node, base baseState) {
	taken := func(f source.Field, noun string, same bool) {
		if base.names[f.Name] && !same { // a duplicate declaration is reported elsewhere
			f.Key.Reject(fmt.Sprintf("%s %q has a name that templates of %s use; use another name", noun, f.Name, l.c.Base.Name), "")
		}
	}
	for _, f := range root.Get("subjects").Entries() {
		_, same := l.c.Symbols[f.Name]
		taken(f, "symbol", same)
	}
	for _, f := range root.Get("grammars").Entries() {
		if r := l.c.Records[f.Name]; r != nil {
			f.Key.Reject(fmt.Sprintf("grammar %q has the name of a record (%s); use another name", f.Name, r.Pos), "")
		}
	}
	for _, key := range []string{"streams", "buckets"} {
		for _, f := range entriesOf(resources, key) {
			_, same := l.c.Resources[f.Name]
			taken(f, "resource", same)
		}
	}
}

// entriesOf returns the entries below one key of a map, without validating the map.
func entriesOf(n source.Node, key string) []source.Field {
	if !n.IsMap() {
		return nil
	}
	for _, f := range n.Entries() {
		if f.Name == key && f.Value.IsMap() {
			return f.Value.Entries()
		}
	}
	return nil
}

// overlayProfiles checks that an overlay's profiles shadow no name of the base, and declare the parameters that the base's "*" rows need.
func (l *loader) overlayProfiles(base baseState) {
	for _, p := range sorted.Values(l.c.Profiles) {
		if !p.Overlay {
			continue
		}
		for _, q := range p.Params {
			_, symbol := l.symbolAt[q.Name]
			if r := l.c.Resources[q.Name]; symbol || r != nil {
				l.fail(q.Pos, "", fmt.Sprintf("parameter %q has the name of a symbol or resource; use another name", q.Name), "")
			}
		}
		for _, d := range p.Derive {
			_, symbol := l.symbolAt[d.Name]
			if symbol || l.c.Resources[d.Name] != nil || base.derivable[d.Name] {
				l.fail(p.Pos, "", fmt.Sprintf("profile %q derives %q, a name that templates of %s use; use another name", p.Name, d.Name,
					l.c.Base.Name), "")
			}
		}
		for _, row := range base.rows {
			if !slices.Contains(row.Profiles, "*") || !row.Holds(p.Name) || l.envs[p.Name] == nil {
				continue
			}
			for _, problem := range l.envs[p.Name].text(row.Op.Subject) {
				l.fail(p.Pos, "",
					fmt.Sprintf("profile %q lacks a parameter for row %s, which every profile has (%s): %s", p.Name, row.ID, row.Pos, problem.what),
					"declare the row's parameters as the profiles of "+l.c.Base.Name+" do")
			}
		}
	}
}

// overlayResources checks that an overlay's streams capture no replies or base subjects, and that it adds no consumer to a base stream. A
// stream has one namespace of consumers, so a new consumer could replace an existing one (docs/broker-facts.md#j4).
func (l *loader) overlayResources(base baseState) {
	for _, r := range sorted.Values(l.c.Resources) {
		if !r.Overlay {
			continue
		}
		for _, t := range r.Subjects {
			l.overlaySubject(r, t)
		}
	}
	for _, c := range sorted.Values(l.c.Consumers) {
		r := l.c.Resources[c.Resource]
		if r != nil && !r.Overlay && !slices.Contains(base.consumers, c.ID) {
			l.fail(c.Pos, "",
				fmt.Sprintf("consumer %q is on %s, which belongs to %s (%s); use a stream or bucket of the overlay", c.ID, r.ID, l.c.Base.Name,
					r.Pos), "")
		}
	}
}

func (l *loader) overlaySubject(r *contract.Resource, t contract.Template) {
	text := l.spaceText(t)
	if first, _, _ := strings.Cut(text, "."); first == "*" || first == ">" || strings.HasPrefix(first, "$") || strings.HasPrefix(first, "_") {
		l.fail(r.Pos, "",
			fmt.Sprintf("resource %q would store broker subjects or replies with %q; use a literal first token without a leading '$' or '_'", r.ID,
				t.Source), "")
		return
	}
	for _, name := range l.c.Base.Symbols {
		root := l.spaceText(l.c.Symbols[name])
		for _, own := range patterns(text) {
			for _, theirs := range slices.Concat(patterns(root), patterns(root+".>")) {
				if hit, ok := subject.Intersect(own, theirs); ok {
					l.fail(r.Pos, "",
						fmt.Sprintf("resource %q stores subjects of %s, such as %q; move %q outside {%s} (%s)", r.ID, l.c.Base.Name, hit.Witness(), t.Source,
							name, l.symbolAt[name]),
						"choose a root of your own, such as com_acme.{space}")
					return
				}
			}
		}
	}
}

// spaceText expands the symbols of a template and puts "*" in place of the space's name.
func (l *loader) spaceText(t contract.Template) string {
	var b strings.Builder
	for _, part := range t.Parts {
		switch symbol, ok := l.c.Symbols[strings.Join(part.Path, ".")]; {
		case part.Path == nil:
			b.WriteString(part.Lit)
		case ok:
			b.WriteString(l.spaceText(symbol))
		default:
			b.WriteString("*")
		}
	}
	return b.String()
}

// overlayLifecycles checks that an overlay's lifecycles use only the overlay's resources. Provisioning runs with a credential of the base,
// which has more permissions than an overlay may use.
func (l *loader) overlayLifecycles(base baseState) {
	for _, c := range sorted.Values(l.c.Lifecycles) {
		if slices.Contains(base.lifecycles, c.Name) {
			continue
		}
		var used []string
		for _, d := range c.Durables {
			if consumer := l.c.Consumers[d.Consumer]; consumer != nil {
				used = append(used, consumer.Resource)
			}
		}
		for _, rec := range c.Records {
			used = append(used, rec.Bucket)
		}
		for _, id := range used {
			if r := l.c.Resources[id]; r != nil && !r.Overlay {
				l.fail(c.Pos, "",
					fmt.Sprintf("lifecycle %q creates something in %s, which belongs to %s (%s); use resources of the overlay", c.Name, id, l.c.Base.Name,
						r.Pos), "")
			}
		}
	}
}

// overlayRows refuses an overlay's rows if they state an exception, or have an operation that reaches outside the space's accounts.
func (l *loader) overlayRows() {
	for _, row := range l.c.Rows {
		if row.Overlay && row.Exception != "" {
			l.fail(row.Pos, row.ID, fmt.Sprintf("exception %q is not allowed in an overlay", row.Exception), "only the base may declare exceptions")
		}
		if row.Overlay && (row.Op.Kind == contract.OpShare || row.Op.Kind == contract.OpSystem) {
			l.fail(row.Pos, row.ID, fmt.Sprintf("operation %s is not allowed in an overlay", row.Op.Kind), "only the base may cross accounts")
		}
	}
}
