package resources

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// namedConsumer is a declared consumer whose name contains parameters.
type namedConsumer struct {
	pos             problem.Pos
	id              string
	account, stream string
	decl            *contract.Consumer // nil if a row names the consumer
	lastOnly, bound bool
	bindings        []binding
}

// binding is one pattern for a consumer's name, with the filters that a consumer of that name may have.
type binding struct {
	profile *contract.Profile
	name    form
	filters []filterForm
}

// filterForm is one pattern for a consumer's filter, as expanded for one profile.
type filterForm struct {
	profile *contract.Profile
	form    form
}

// Recognize returns the declared consumers, including standing ones, that match a name on a stream. There is one result for each way to
// parse the name, sorted by id. No result means that the consumer is undeclared.
func (s *Space) Recognize(account, stream, name string) []Consumer {
	out := slice.Filter(s.DurablesNamed(stream+"/"+name), func(d Consumer) bool { return d.Account == account })
	for _, n := range s.namedConsumers[[2]string{account, stream}] {
		if len(name) <= maxName {
			out = append(out, n.read(s, name)...)
		}
	}
	if slices.ContainsFunc(out, func(c Consumer) bool { return c.Config != nil }) {
		// Drop matches from rows that only use the consumer by name. They would hide a difference from the consumer's declaration.
		out = slices.DeleteFunc(out, func(c Consumer) bool { return c.bound })
	}
	slices.SortStableFunc(out, func(a, b Consumer) int { return strings.Compare(a.ID, b.ID) })
	return out
}

// read returns one consumer for each distinct way in which name matches n.
func (n *namedConsumer) read(s *Space, name string) []Consumer {
	var out []Consumer
	for _, b := range n.bindings {
		match{c: s.c, profile: b.profile, bound: map[string]string{}, holder: map[string]string{}}.read(b.name, name, func(r match) {
			at := slices.IndexFunc(out, func(c Consumer) bool { return sameValues(c.Params, r.bound) })
			if at < 0 {
				at, out = len(out), append(out, n.consumer(s, name, r.bound))
			}
			for _, f := range b.filters {
				r.profile = f.profile
				out[at].filters = append(out[at].filters, filter{f, r})
			}
		})
	}
	for i := range out {
		out[i].close()
	}
	return out
}

// sameValues reports whether two parses of a name have the same values. Only the last part of each path is compared, so a holder's
// parameter equals a record's field of the same name.
func sameValues(a, b map[string]string) bool {
	fields := func(params map[string]string) (out []string) {
		for path, v := range params {
			out = append(out, path[strings.LastIndexByte(path, '.')+1:]+"="+v)
		}
		slices.Sort(out)
		return out
	}
	return slices.Equal(fields(a), fields(b))
}

func (n *namedConsumer) consumer(s *Space, name string, params map[string]string) Consumer {
	c := Consumer{ID: n.id, Pos: n.pos, Account: n.account, Stream: n.stream, Name: name, Params: params, lastOnly: n.lastOnly, bound: n.bound}
	if n.decl != nil {
		c.Ephemeral, c.start = n.decl.Ephemeral, n.decl.Start
		c.Config, _ = normalize(settings(n.decl, name)) // cannot fail: a contract's settings are bool, int64 or string
		SetReplicas(c.Config, n.decl, s.replicas)
	}
	return c
}

// lastOnly reports whether a consumer's stream keeps one message per subject. Delivering "all" and "last per subject" is then the same.
func (s *Space) lastOnly(d *contract.Consumer) bool {
	return s.c.Resources[d.Resource].Config["max_msgs_per_subject"] == int64(1)
}

// named adds a declared consumer whose name depends on the user's parameters. The possible names come from the rows and lifecycles that
// create it or, if there are none, from the rows that use it. If nothing refers to it, no name matches.
func (s *Space) named(d *contract.Consumer) error {
	n := &namedConsumer{id: d.ID, pos: d.Pos, decl: d, lastOnly: s.lastOnly(d)}
	var creators, users []mention
	var filters [2][]*contract.Template
	for _, l := range sorted.Values(s.c.Lifecycles) {
		for _, ld := range l.Durables {
			if ld.Consumer == d.ID {
				creators = append(creators, mention{s: s, profile: s.c.Profiles[l.Profile], each: ld.Each, when: ld.When})
				filters[0] = append(filters[0], cmp.Or(d.Filter, ld.Filter))
			}
		}
	}
	s.each(func(row *contract.Row, at mention) {
		switch {
		case row.Op.Kind != contract.OpConsume || row.Op.Consumer != d.ID:
		case slices.Contains(row.Op.Verbs, "create"):
			creators, filters[0] = append(creators, at), append(filters[0], cmp.Or(row.Op.Filter, d.Filter))
		default:
			users, filters[1] = append(users, at), append(filters[1], cmp.Or(row.Op.Filter, d.Filter))
		}
	})
	sites, texts := creators, filters[0]
	if len(sites) == 0 {
		sites, texts = users, filters[1]
	}
	for i := range sites {
		if err := n.add(&sites[i], d.Name, texts[i]); err != nil {
			return err
		}
	}
	return s.place(n, d.Resource)
}

// rows adds the consumers that rows name inline.
func (s *Space) rows() error {
	var problems problem.Problems
	byRow := map[string]*namedConsumer{}
	s.each(func(row *contract.Row, at mention) {
		if row.Op.Name.IsZero() || row.Op.Consumer != "" {
			return
		}
		n := byRow[row.ID]
		if n == nil {
			n = &namedConsumer{id: row.ID, pos: row.Pos, bound: row.Op.Kind == contract.OpConsume && !slices.Contains(row.Op.Verbs, "create")}
			byRow[row.ID] = n
		}
		filter := row.Op.Filter
		if row.Op.Kind == contract.OpKV { // a watch: its filter is the key below the bucket's subjects
			below, _ := contract.ParseTemplate("$KV.{" + row.Op.Resource + ".bucket}." + row.Op.Key.Source)
			filter = &below
		}
		err := n.add(&at, row.Op.Name, filter)
		if err == nil && n.stream == "" {
			err = s.place(n, row.Op.Resource)
		}
		if err != nil {
			problems = append(problems, &problem.Problem{Pos: row.Pos, Row: row.ID, What: err.Error()})
		}
	})
	return problems.Err()
}

// each calls do for every allow row of the topology, once for each profile that has the row.
func (s *Space) each(do func(*contract.Row, mention)) {
	for _, row := range s.c.Rows {
		if row.Deny || !row.In(s.t.Name) {
			continue
		}
		for _, name := range s.c.HoldersOf(row) {
			do(row, mention{s: s, profile: s.c.Profiles[name], each: row.Each, when: row.When, unbound: row.Unbound})
		}
	}
}

// add records the patterns that a consumer's name and filter can have at one place in the contract. A nil filter allows any.
func (n *namedConsumer) add(at *mention, name contract.Template, text *contract.Template) error {
	names, err := at.forms(name)
	if err != nil {
		return err
	}
	var filters []form
	if text != nil {
		if filters, err = at.forms(*text); err != nil {
			return fmt.Errorf("filter: %w", err)
		}
	}
	for _, name := range names {
		i := slices.IndexFunc(n.bindings, func(b binding) bool { return name.equal(b.name) })
		if i < 0 {
			i, n.bindings = len(n.bindings), append(n.bindings, binding{profile: at.profile, name: name})
		}
		for _, f := range filters {
			n.bindings[i].state(filterForm{at.profile, f})
		}
	}
	return nil
}

// state adds a form of the filter unless it is a duplicate. The profile matters only if a placeholder is limited to the holder's own
// values.
func (b *binding) state(f filterForm) {
	own := slices.ContainsFunc(f.form, func(g seg) bool { return g.typ != nil && len(g.typ.Own) > 0 })
	if !slices.ContainsFunc(b.filters, func(have filterForm) bool { return f.form.equal(have.form) && (!own || have.profile == f.profile) }) {
		b.filters = append(b.filters, f)
	}
}

// place resolves n's account and stream, and adds n to the space.
func (s *Space) place(n *namedConsumer, resource string) error {
	var err error
	n.account = s.scope.Account(resource)
	n.stream, err = s.scope.StreamName(resource)
	on := [2]string{n.account, n.stream}
	s.namedConsumers[on] = append(s.namedConsumers[on], n)
	return err
}

// mention is one place of a contract that names a consumer: a row for one of its profiles, or a durable of a lifecycle.
type mention struct {
	s       *Space
	profile *contract.Profile
	each    []contract.Each
	when    []contract.Cond
	unbound string // the row's text for an absent optional value
}

// forms expands a template at the mention.
func (at *mention) forms(t contract.Template) ([]form, error) {
	space, _ := at.s.scope.Param(compile.SpaceParam)
	all, err := compile.NewEvaluator(at.s.c, at.s.t).Forms(compile.Site{Profile: at.profile, Space: space, Each: at.each, When: at.when}, t)
	out := make([]form, len(all))
	for i, segments := range all {
		for _, s := range segments {
			g := seg{text: s.Text, path: s.Name, typ: s.Type, holds: s.Param}
			if s.Optional {
				g.open = at.unbound
			}
			out[i] = append(out[i], g)
		}
	}
	return out, err
}
