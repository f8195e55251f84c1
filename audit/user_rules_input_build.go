package audit

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/invariants"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

func (r *ruleRun) newInput() *Input {
	in := &Input{Schema: InputSchema, Contract: describeContract(r.Contract), Spaces: []*InputSpace{}, Principals: []InputPrincipal{}}
	for _, v := range contract.APIVerbs() {
		in.APIVerbs = append(in.APIVerbs, v.API)
	}
	if !r.Now.IsZero() {
		in.Now = r.Now.Unix()
	}
	return in
}

func describeContract(c *grantee.Contract) *InputContract {
	out := &InputContract{Accounts: []string{}, Profiles: []InputProfile{}, Rows: []InputRow{}, Residuals: []InputResidual{},
		Roles: map[string]string{}, Stores: []InputResource{}, Consumers: []InputConsumer{}}
	if c == nil {
		return out
	}
	out.Name, out.Topology, out.Accounts = c.Name, c.Placed.Name, nonNil(c.Placed.Accounts)
	out.Environment = contract.EnvironmentOf(c.Contract)
	for _, p := range sorted.Values(c.Profiles) {
		out.Profiles = append(out.Profiles, InputProfile{Name: p.Name, Account: c.Placed.Account(p.Name, p.Home), Trust: p.Trust,
			Lifetime: p.Lifetime.Class, Default: int64(p.Lifetime.Default.Seconds()), Max: int64(p.Lifetime.Max.Seconds()), Cite: p.Cite,
			Overlay: p.Overlay})
	}
	for _, r := range c.Rows {
		if !r.In(c.Placed.Name) {
			continue
		}
		out.Rows = append(out.Rows, InputRow{ID: r.ID, Profiles: nonNil(c.HoldersOf(r)), Op: string(r.Op.Kind), Verbs: nonNil(r.Op.Verbs),
			Resource: r.Op.Resource, Class: r.Class, Deny: r.Deny, Cite: r.Cite, Residuals: nonNil(r.Residuals), File: r.Pos.File, Line: r.Pos.Line,
			Consumer: r.Op.Consumer, Why: r.Op.Why, Placeholders: placeholders(c, r), From: r.Op.From, Overlay: r.Overlay})
	}
	for _, r := range sorted.Values(c.Residuals) {
		out.Residuals = append(out.Residuals, InputResidual{ID: r.ID, Who: r.Who, Can: r.Can, Bound: r.Bound})
	}
	out.Space = c.SampleSpace
	out.Floor = c.Broker.Floor
	maps.Copy(out.Roles, c.Roles)
	out.Stores = describeStores(c, c.Space(c.SampleSpace))
	out.Consumers = append(out.Consumers, slice.Map(sorted.Values(c.Consumers), describeConsumer)...)
	return out
}

// placeholders lists the names in a row's templates that all of its profiles fill in.
func placeholders(c *grantee.Contract, row *contract.Row) (names []string) {
	templates := []*contract.Template{&row.Op.Subject, &row.Op.Name, row.Op.Key, row.Op.Filter}
	if consumer := c.Consumers[row.Op.Consumer]; consumer != nil {
		templates = append(templates, &consumer.Name)
	}
	for i, holder := range c.HoldersOf(row) {
		p := c.Profiles[holder]
		own := namesIn(p, templates...)
		if row.Unbound != "" { // it has a wildcard in place of an absent parameter
			own = slices.DeleteFunc(own, func(name string) bool {
				return slices.ContainsFunc(p.Params, func(q *contract.Param) bool { return q.Name == name && q.Optional })
			})
		}
		names = slice.Filter(own, func(name string) bool { return i == 0 || slices.Contains(names, name) })
	}
	return nonNil(sorted.Set(names))
}

// namesIn lists the placeholders of templates, which may be nil. A derived name is replaced by those that it is made of.
func namesIn(p *contract.Profile, templates ...*contract.Template) (names []string) {
	for _, t := range slice.Filter(templates, func(t *contract.Template) bool { return t != nil }) {
		for _, path := range t.Paths() {
			if at := slices.IndexFunc(p.Derive, func(d contract.Derive) bool { return d.Name == path[0] }); at >= 0 {
				names = append(names, namesIn(p, &p.Derive[at].Text)...)
			} else {
				names = append(names, strings.Join(path, "."))
			}
		}
	}
	return names
}

func describeConsumer(c *contract.Consumer) InputConsumer {
	out := InputConsumer{ID: c.ID, Store: c.Resource, Name: c.Name.Source, Filters: nonNil(slice.Map(c.Filters, contract.Template.String)),
		Start: string(cmp.Or(c.Start, contract.StartAll)), Ephemeral: c.Ephemeral, Standing: c.Standing, Config: map[string]any{}}
	if c.Filter != nil {
		out.Filters = append(out.Filters, c.Filter.Source)
	}
	maps.Copy(out.Config, c.Config)
	return out
}

func describeAccess(accesses map[invariants.Access][]string) []InputAccess {
	out := make([]InputAccess, 0, len(accesses))
	for a, subjects := range accesses {
		out = append(out, InputAccess{Profile: a.Profile, Account: a.Account, Row: a.Row, Store: a.Store, Action: a.Action, Subjects: subjects})
	}
	slices.SortFunc(out, func(a, b InputAccess) int {
		return slices.Compare([]string{a.Profile, a.Account, a.Row, a.Store, a.Action}, []string{b.Profile, b.Account, b.Row, b.Store, b.Action})
	})
	return out
}

func describeSpace(c *grantee.Contract, rules *invariants.Rules) *InputSpace {
	out := &InputSpace{Name: rules.Name, Resources: describeStores(c, rules.Space), Invariants: []InputInvariant{}}
	for _, r := range rules.All {
		out.Invariants = append(out.Invariants, slice.Map(r.Exclusives(), describeRule)...) // released rules select by these kinds
	}
	return out
}

func describeStores(c *grantee.Contract, space *grantee.Space) []InputResource {
	out := []InputResource{}
	for _, s := range space.Stores.All {
		res := InputResource{ID: s.ID, Stream: s.Stream, Bucket: s.Bucket, Account: s.Account, Config: map[string]any{}, Protect: nonNil(s.Protect),
			Closed: s.Closed, Update: s.Update, Delete: s.Delete, Overlay: s.Overlay, Owners: map[string][]string{}}
		res.Subjects = nonNil(slice.Map(s.Captures, func(p subject.Pattern) string { return string(p) }))
		res.Origins = nonNil(slice.Map(c.Origins(s.Resource)[1:], func(r *contract.Resource) string { return r.ID }))
		maps.Copy(res.Config, s.Config)
		if declared := contract.OwnersOf(c.Contract, s.ID); declared != nil {
			maps.Copy(res.Owners, declared.Owners)
			maps.DeleteFunc(res.Owners, func(_ string, profiles []string) bool { return len(profiles) == 0 })
		}
		out = append(out, res)
	}
	return out
}

func describeRule(r *invariants.Rule) InputInvariant {
	inv := InputInvariant{Code: r.Code, Title: r.Title, Kind: r.Kind, Severity: cmp.Or(r.Severity, Error), Cite: r.Cite, Families: []string{},
		By: nonNil(r.By), Profiles: nonNil(r.Profiles), Tokens: []InputToken{}, Token: r.Token, Pinned: append([]int{}, r.Pinned...),
		Verbs: nonNil(r.AllVerbs()), Restated: restated(r.Invariant), Queue: r.QueueName, Class: r.Class, Trust: r.Trust}
	publishes := slices.ContainsFunc(r.Subjects, func(f *invariants.Family) bool { return f.Dir == subject.Pub })
	for _, f := range r.Subjects {
		if f.Dir == subject.Pub || !publishes {
			inv.Families = append(inv.Families, string(f.Pattern))
		}
	}
	for _, at := range slices.Sorted(maps.Keys(r.Tokens)) {
		inv.Tokens = append(inv.Tokens, InputToken{at, r.Tokens[at]})
	}
	return inv
}

// describe adds a user to the input, with the spaces that it is audited in.
func (r *ruleRun) describe(o *owner, u *inventory.User) {
	h := o.holder
	p := InputPrincipal{shown: o.Server.Hide, ID: len(r.batch), Name: o.Name, File: o.At.File, Profile: o.profile, Trust: h.Trust(),
		Spaces: []InputMember{}, Unnamed: h.Fresh(), Pub: describeDirection(h, subject.Pub), Sub: describeDirection(h, subject.Sub),
		Domain: h.Domain}
	if nonce := h.Nonce(); nonce != "" {
		p.Inbox = grantee.OwnInbox + nonce
	}
	switch {
	case u.JWT != nil:
		p.Token = &InputClaims{Issued: u.JWT.IssuedAt, Expires: u.JWT.Expires, ConnTypes: nonNil(u.Types), Responses: h.Responses, Scoped: h.Unknown}
	case u.Set != nil:
		p.Account = u.Set.Account
	default:
		p.File = u.Server.At.File
	}
	for _, space := range h.Spaces {
		if rules := r.rulesOf(space); !h.Unknown {
			p.Spaces = append(p.Spaces, InputMember{space, rules.Identity(h)})
			r.input.addSpace(space, func() *InputSpace { return describeSpace(r.Contract, rules) })
		}
	}
	r.input.Principals = append(r.input.Principals, p)
}

func describeDirection(h *grantee.Grantee, dir subject.Dir) InputDirection {
	out := InputDirection{h.List(dir).Open(), []InputEntry{}, []InputEntry{}}
	for g := range h.Written() {
		if e := (InputEntry{string(g.Pattern), g.Queue, g.String(), nonNil(h.Rows[g])}); g.Dir == dir && g.Deny {
			out.Deny = append(out.Deny, e)
		} else if g.Dir == dir {
			out.Allow = append(out.Allow, e)
		}
	}
	return out
}

// restated reports whether the input document has all keys of an invariant.
func restated(inv *contract.Invariant) bool {
	if inv.Exception != "" || len(inv.Why) > 0 {
		return false
	}
	switch inv.Kind {
	case KindIdentityToken, KindPinnedToken:
		return inv.Direction == "" || inv.Direction == contract.DirPublish
	case KindNever:
		return inv.Direction == "" || inv.Direction == contract.DirBoth
	case KindLifetime:
		return inv.Max == 0
	}
	return true
}

// addSpace keeps the spaces distinct and sorted.
func (in *Input) addSpace(name string, describe func() *InputSpace) {
	at, known := slices.BinarySearchFunc(in.Spaces, name, func(s *InputSpace, name string) int { return strings.Compare(s.Name, name) })
	if !known {
		in.Spaces = slices.Insert(in.Spaces, at, describe())
	}
}
