package compile

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// openParam is a parameter that has no fixed value in a template, so each user supplies it.
type openParam struct {
	param *contract.Param
	op    string // the "{{…}}" template; "" for a list that only feeds joined tags
	tag   *Tag   // nil for the user's own key, and where op is ""
}

// tagSet holds the parameters that a template leaves open, and their tags.
type tagSet struct {
	open   map[string]*openParam // keyed by parameter
	byName map[string]*Tag
	joined []*joinedRow
}

// joinedRow is a row that iterates over a per-user list whose elements are not plain texts. All that varies between iterations is joined
// into one tag, with one value per iteration. With several tags in one entry, the server would grant every combination of their values.
type joinedRow struct {
	row   *contract.Row
	span  contract.Template // from the first part that depends on the iteration to the last
	first int               // index of span's first part in the row's template
	when  []contract.Cond   // conditions that depend on the user's values
	tag   *Tag
}

// newTags returns the tags for the parameters that have no value in fixed.
func newTags(c *contract.Contract, topology *contract.Topology, p *contract.Profile, fixed Input) *tagSet {
	t := &tagSet{open: map[string]*openParam{}, byName: map[string]*Tag{}}
	for _, param := range parameters(c, p) {
		if _, given := fixed.Values[param.Name]; given || param.Name == SpaceParam {
			continue
		}
		elem := param.Type
		if elem.Kind == contract.TypeList {
			elem = elem.Elem
		}
		switch {
		case param.Default == contract.DefaultUserKey:
			t.open[param.Name] = &openParam{param: param, op: subjectOperation}
		case elem.Kind == contract.TypeScalar && param.Type.Kind != contract.TypeRecord:
			tag := &Tag{Name: tagName(p, param, elem.Grammar), Param: param.Name, Several: param.Type.Kind == contract.TypeList,
				Optional: param.Optional || param.Type.Kind == contract.TypeList, gram: elem.Grammar,
				dotted: elem.Grammar.Dotted && len(elem.Grammar.AsToken) == 0}
			t.open[param.Name] = &openParam{param: param, op: tagOperation(tag.Name), tag: tag}
			t.byName[tag.Name] = tag
		case param.Type.Kind == contract.TypeList:
			t.open[param.Name] = &openParam{param: param}
		}
	}
	for row := range granting(c, topology, p) {
		if j := t.join(row); j != nil {
			if t.byName[j.tag.Name] != nil {
				j.tag.Name += "-row"
			}
			t.joined = append(t.joined, j)
			t.byName[j.tag.Name] = j.tag
		}
	}
	return t
}

// tagName returns the name of a parameter's tag. It adds "-token" where the plain name could clash with a tag of [Scope.Tags], which has the
// parameter's raw text and not its subject form.
func tagName(p *contract.Profile, param *contract.Param, g *contract.Grammar) string {
	name := strings.ToLower(param.Name)
	if len(g.AsToken) > 0 || name == "profile" || name == SpaceParam || name != param.Name && slices.Contains(p.Tags, name) {
		name += "-token"
	}
	return name
}

// opTemplate returns the only template of an operation that can vary between iterations, or nil if there are several or none.
func opTemplate(op *contract.Op) *contract.Template {
	switch {
	case op.Kind == contract.OpKV && op.Verbs[0] == "put", op.Kind == contract.OpRead && op.How == "direct-get" && op.Key != nil:
		return op.Key
	case slices.Contains([]contract.OpKind{contract.OpPublish, contract.OpSubscribe, contract.OpServe, contract.OpSystem, contract.OpAPI}, op.Kind):
		return &op.Subject
	}
	return nil
}

// join returns the joined tag of a row, or nil if the row needs none. If the result has no span, the row cannot be a template.
func (t *tagSet) join(row *contract.Row) *joinedRow {
	if !slices.ContainsFunc(row.Each, t.joins) {
		return nil
	}
	j := &joinedRow{row: row, tag: &Tag{Name: strings.ToLower(row.ID), Row: row.ID, Several: true, Optional: true, dotted: true}}
	j.tag.joined = j
	names := map[string]bool{}
	for _, e := range row.Each {
		names[e.As] = true
	}
	for _, cond := range row.When {
		if names[cond.Path[0]] {
			j.when = append(j.when, cond)
		}
	}
	if at := opTemplate(&row.Op); at != nil {
		if first, last := spanOf(at.Parts, names); first >= 0 {
			j.span, j.first = contract.Template{Parts: at.Parts[first : last+1]}, first
			for _, p := range j.span.Parts {
				j.tag.Text += p.String()
			}
			j.span.Source = j.tag.Text
		}
	}
	return j
}

// joins reports whether an "each" item iterates over a per-user list whose elements are not plain texts.
func (t *tagSet) joins(e contract.Each) bool {
	if e.Path == nil {
		return false
	}
	o := t.open[e.Path[0]]
	return o != nil && o.op == ""
}

// spanOf returns the first and last part that use one of the names; first is -1 if none does.
func spanOf(parts []contract.Part, names map[string]bool) (first, last int) {
	first = -1
	for i, p := range parts {
		if p.Path != nil && names[p.Path[0]] {
			if last = i; first < 0 {
				first = i
			}
		}
	}
	return first, last
}

// scope binds fixed parameters to their values and open ones to their templates. Constraints between parameters are checked later, when a
// user is minted.
func (t *templater) scope(fixed Input) (*Scope, error) {
	params := parameters(t.c, t.profile)
	b := &binder{c: t.c, params: params, input: fixed}
	bound := map[string]*value{}
	for _, p := range params {
		switch o := t.tags.open[p.Name]; {
		case p.Optional && fixed.Values[p.Name] == (problem.Null{}): // fixed to be absent
		case o == nil:
			if v := b.param(p, fixed.Values[p.Name], p.Name); v != nil {
				bound[p.Name] = v
			}
		case p.Type.Kind == contract.TypeList:
			bound[p.Name] = &value{isList: true, list: []*value{textValue(o.op)}}
		default:
			bound[p.Name] = textValue(o.op)
		}
	}
	b.unknown(fixed.Values, params, "", "parameter")
	if len(b.probs) > 0 {
		return nil, b.probs.Err()
	}
	s := scopeOf(t.c, t.topology, t.profile, bound, fixed)
	return s, s.checkResourceNames().Err()
}
