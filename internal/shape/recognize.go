package shape

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/contract"
)

// Consumer is a declared consumer together with its name at the broker.
type Consumer struct {
	ID        string // id of the declaration, or of the row that names the consumer inline
	Pos       contract.Pos
	Account   string // name in the topology
	Stream    string // name at the broker
	Name      string
	Standing  bool
	Ephemeral bool
	Params    map[string]string // parameters parsed from Name
	// Config is the declared configuration. It omits the start sequence of a consumer that starts after a frontier, and the filter unless
	// Name determines all of it. It is nil for a consumer that a row names inline.
	Config Config
	// Filters are the allowed filters, sorted. Parts that Name does not determine appear as "{name}". It is nil if the contract states no
	// filter.
	Filters []string

	start   contract.Start
	bound   bool // a row names it inline but does not create it
	latest  bool // its stream holds one message per subject, so that "all" and "last per subject" are the same
	filters []filter
}

// filter is one form of a consumer's filter, with the values parsed from the consumer's name.
type filter struct {
	stated
	reading reading
}

// naming is a declared consumer whose name contains parameters.
type naming struct {
	id              string
	pos             contract.Pos
	account, stream string
	decl            *contract.Consumer // nil: named by a row
	latest, bound   bool
	bindings        []binding
}

// binding is one form of a name with the filters that it may have.
type binding struct {
	profile *contract.Profile
	name    form
	filters []stated
}

// stated is one form of a filter for one profile.
type stated struct {
	profile *contract.Profile
	form    form
}

// Recognize returns the declared consumers, including standing ones, that match a name on a stream. There is one result for each way to
// parse the name, sorted by id. No result means that the consumer is undeclared.
func (s *Space) Recognize(account, stream, name string) []Consumer {
	var out []Consumer
	for _, d := range s.Durables {
		if d.Account == account && d.Stream == stream && d.Name == name {
			out = append(out, d)
		}
	}
	for _, n := range s.namings {
		if n.account == account && n.stream == stream && len(name) <= mostName {
			out = append(out, n.read(s, name)...)
		}
	}
	if slices.ContainsFunc(out, func(c Consumer) bool { return c.Config != nil }) {
		// A row that only binds a declared consumer by its name must not excuse one that differs from the declaration.
		out = slices.DeleteFunc(out, func(c Consumer) bool { return c.bound })
	}
	slices.SortStableFunc(out, func(a, b Consumer) int { return strings.Compare(a.ID, b.ID) })
	return out
}

// read returns one consumer for each distinct way in which name matches n.
func (n *naming) read(s *Space, name string) []Consumer {
	var out []Consumer
	for _, b := range n.bindings {
		reading{c: s.c, profile: b.profile, bound: map[string]string{}, holder: map[string]string{}}.read(b.name, name, func(r reading) {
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

func (n *naming) consumer(s *Space, name string, params map[string]string) Consumer {
	c := Consumer{ID: n.id, Pos: n.pos, Account: n.account, Stream: n.stream, Name: name, Params: params, latest: n.latest, bound: n.bound}
	if n.decl != nil {
		c.Ephemeral, c.start = n.decl.Ephemeral, n.decl.Start
		c.Config, _ = normalize(settings(n.decl, name)) // cannot fail: a contract's settings are bool, int64 or string
		SetReplicas(c.Config, n.decl, s.replicas)
	}
	return c
}

// close fills in Filters. If the name determines a single filter, that goes into Config too.
func (c *Consumer) close() {
	open := false
	for _, f := range c.filters {
		text, closed := f.reading.write(f.form)
		open = open || !closed
		if !slices.Contains(c.Filters, text) {
			c.Filters = append(c.Filters, text)
		}
	}
	slices.Sort(c.Filters)
	if len(c.Filters) == 1 && !open && c.Config != nil {
		c.Config["filter_subject"] = c.Filters[0]
		c.filters = nil
	}
}

// Diff compares the broker's configuration with the declaration, sorted by field. For a consumer that starts after a frontier it checks the
// deliver policy but not the sequence, which is unknown here.
func (c *Consumer) Diff(actual Config) []Change {
	var changes []Change
	if c.Config != nil {
		changes = slices.DeleteFunc(DiffConsumer(actual, c.Config), func(d Change) bool { return c.follows(d, actual) })
	}
	if got, _ := actual["filter_subject"].(string); c.filters != nil && !c.admits(got) {
		changes = append(changes, Change{Field: "filter_subject", Old: significant("", got), New: c.wanted()})
	}
	slices.SortFunc(changes, func(a, b Change) int { return cmp.Compare(a.Field, b.Field) })
	return changes
}

// follows reports whether d can be ignored, because it is harmless or results from another difference.
func (c *Consumer) follows(d Change, actual Config) bool {
	switch d.Field {
	case "filter_subject":
		_, stated := c.Config[d.Field]
		return !stated && !c.Standing
	case "opt_start_seq":
		return c.start == contract.StartAfterFrontier
	case "deliver_policy":
		return c.latest && d.Old == "last_per_subject" && d.New == "all"
	case "max_waiting":
		return actual["deliver_subject"] != nil // a push consumer has no waiting pulls
	}
	return false
}

// admits reports whether the contract allows this filter for the consumer.
func (c *Consumer) admits(text string) bool {
	found := false
	for _, f := range c.filters {
		if len(text) <= mostFilter {
			f.reading.read(f.form, text, func(reading) { found = true })
		}
	}
	return found
}

// wanted returns the allowed filters for a Change: a string if there is one, else a list.
func (c *Consumer) wanted() any {
	if len(c.Filters) == 1 {
		return c.Filters[0]
	}
	out := make([]any, len(c.Filters))
	for i, f := range c.Filters {
		out[i] = f
	}
	return out
}

// latest reports whether a consumer's stream keeps one message per subject, which is then both its last and all of it.
func (s *Space) latest(d *contract.Consumer) bool {
	return s.c.Resources[d.Resource].Config["max_msgs_per_subject"] == int64(1)
}

// named adds a declared consumer whose name depends on its holder. The possible names come from the rows and lifecycles that create it or,
// if there are none, from the rows that use it. If nothing refers to it, no name matches.
func (s *Space) named(d *contract.Consumer) error {
	n := &naming{id: d.ID, pos: d.Pos, decl: d, latest: s.latest(d)}
	var creators, users []site
	var filters [2][]*contract.Template
	for _, l := range contract.Sorted(s.c.Lifecycles) {
		for _, ld := range l.Durables {
			if ld.Consumer == d.ID {
				creators = append(creators, site{s: s, profile: s.c.Profiles[l.Profile], each: ld.Each, when: ld.When})
				filters[0] = append(filters[0], cmp.Or(d.Filter, ld.Filter))
			}
		}
	}
	s.each(func(row *contract.Row, at site) {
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
	var problems contract.Problems
	byRow := map[string]*naming{}
	s.each(func(row *contract.Row, at site) {
		if row.Op.Name.IsZero() || row.Op.Consumer != "" {
			return
		}
		n := byRow[row.ID]
		if n == nil {
			n = &naming{id: row.ID, pos: row.Pos, bound: row.Op.Kind == contract.OpConsume && !slices.Contains(row.Op.Verbs, "create")}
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
			problems = append(problems, &contract.Problem{Pos: row.Pos, Row: row.ID, What: err.Error()})
		}
	})
	return problems.Err()
}

// each calls do for every allow row of the topology, once for each profile that has the row.
func (s *Space) each(do func(*contract.Row, site)) {
	profiles := contract.Sorted(s.c.Profiles)
	for _, row := range s.c.Rows {
		if row.Deny || !row.In(s.t.Name) {
			continue
		}
		for _, p := range profiles {
			if row.Holds(p.Name) {
				do(row, site{s: s, profile: p, each: row.Each, when: row.When, unbound: row.Unbound})
			}
		}
	}
}

// add adds the forms of a name and its filter at one site. A nil filter allows any.
func (n *naming) add(at *site, name contract.Template, text *contract.Template) error {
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
			n.bindings[i].state(stated{at.profile, f})
		}
	}
	return nil
}

// state adds a form of the filter unless it is a duplicate. The profile matters only if a placeholder is limited to the holder's own
// values.
func (b *binding) state(f stated) {
	own := slices.ContainsFunc(f.form, func(g seg) bool { return g.typ != nil && len(g.typ.Own) > 0 })
	if !slices.ContainsFunc(b.filters, func(have stated) bool { return f.form.equal(have.form) && (!own || have.profile == f.profile) }) {
		b.filters = append(b.filters, f)
	}
}

// place resolves n's account and stream, and adds n to the space.
func (s *Space) place(n *naming, resource string) error {
	var err error
	n.account = s.scope.Account(resource)
	n.stream, err = s.scope.StreamName(resource)
	s.namings = append(s.namings, n)
	return err
}
