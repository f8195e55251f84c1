package compile

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// templater compiles one template.
type templater struct {
	c        *contract.Contract
	topology *contract.Topology
	profile  *contract.Profile
	tags     *tagSet
	s        *Scope
}

// resolve is like Resolve, but some parameters come from tags. A row that uses one yields a single entry with "{{…}}". The server drops that
// entry for a user without the tag, which implements the row's condition.
func (t *templater) resolve(account string) ([]Grant, error) {
	r := &resolver{account: account}
	for row := range granting(t.c, t.topology, t.profile) {
		own, guards, err := t.opened(row)
		before := len(r.grants)
		r.row, r.rows, r.from = row, nil, nil
		if err == nil {
			r.row = own
			err = t.s.clone().bindings(own.Each, r.binding)
		}
		for i := before; i < len(r.grants) && err == nil; i++ {
			r.grants[i].Row = row
			err = t.entry(&r.grants[i], guards)
		}
		if err != nil {
			r.fail(err)
		}
	}
	r.probs = append(r.probs, t.s.checkOverlayGrants(r.grants, account)...)
	return r.grants, r.probs.Err()
}

// opened returns a copy of the row without its conditions on per-user parameters, and with a joined tag in place of its iteration. guards are
// the templates that must have a value for the row to apply.
func (t *templater) opened(row *contract.Row) (own *contract.Row, guards []string, err error) {
	copied := *row
	own = &copied
	var j *joinedRow
	if i := slices.IndexFunc(t.tags.joined, func(j *joinedRow) bool { return j.row == row }); i >= 0 {
		j = t.tags.joined[i]
		if err := t.spliced(own, j); err != nil {
			return nil, nil, err
		}
		guards = append(guards, tagOperation(j.tag.Name))
	}
	elements := map[string]*openParam{} // the open list that each name iterates over; nil for other lists
	for _, e := range row.Each {
		elements[e.As] = nil
		if j == nil && e.Path != nil && t.tags.open[e.Path[0]] != nil {
			elements[e.As] = t.tags.open[e.Path[0]]
			guards = append(guards, elements[e.As].op)
		}
	}
	own.When = nil
	for i := range row.When {
		cond := &row.When[i]
		o, element := elements[cond.Path[0]]
		if !element {
			o = t.tags.open[cond.Path[0]]
		}
		switch {
		case j != nil && element: // the condition is checked later, for each value of the joined tag
		case o == nil:
			own.When = append(own.When, *cond)
		case cond.Kind == contract.CondPresent && o.op != "" && len(cond.Path) == 1:
			guards = append(guards, o.op)
		default:
			return nil, nil, &problem.Problem{What: "the condition " + strings.Join(cond.Path, ".") + " " + string(cond.Kind) +
				" needs the value of parameter " + o.param.Name + ", which differs between users of one template",
				Hint: fixHint(o.param.Name)}
		}
	}
	return own, guards, nil
}

// spliced replaces the varying span of the row's template with its joined tag.
func (t *templater) spliced(own *contract.Row, j *joinedRow) error {
	var lists []string
	for _, e := range own.Each {
		if t.tags.joins(e) {
			lists = append(lists, e.Path[0])
		}
	}
	if len(j.span.Parts) == 0 {
		return &problem.Problem{What: "one tag cannot replace " + strings.Join(lists, ", ") + " in a " + string(own.Op.Kind) +
			" row, which has several subjects for each value; only publish, subscribe, a kv put or a keyed direct-get can use a tag",
			Hint: fixHint(lists...)}
	}
	at := opTemplate(&own.Op)
	parts := slices.Concat(at.Parts[:j.first], []contract.Part{{Lit: tagOperation(j.tag.Name)}}, at.Parts[j.first+len(j.span.Parts):])
	joined := contract.Template{Source: at.Source, Parts: parts}
	if own.Op.Key == at {
		own.Op.Key = &joined
	} else {
		own.Op.Subject = joined
	}
	own.Each = nil
	return nil
}

// entry checks that a template can express a grant, and marks the tags that the grant requires.
func (t *templater) entry(g *Grant, guards []string) error {
	text := g.Entry.String()
	if strings.Contains(g.Row.Op.Subject.Source+g.Row.Op.Queue.Source, "{{") {
		return &problem.Problem{What: "the broker would read the double braces of " + quote(text) + " as a template"}
	}
	ops := operations(text)
	var several []string
	for _, op := range ops {
		if tag := t.tagOf(op); tag != nil && tag.Several {
			several = append(several, op)
		}
	}
	if len(several) > 1 {
		return &problem.Problem{What: quote(text) + " contains two tags that may have several values each, and the broker would grant every combination",
			Hint: fixHint(t.tagOf(several[0]).Param)}
	}
	for _, op := range guards {
		if !slices.Contains(ops, op) {
			t.require(op, g.Row) // the entry lacks the tag, so the server would not drop it for a user without the tag
		}
	}
	if g.Deny || g.Row.Unbound != "" {
		t.requireAll(text, g.Row)
	}
	return nil
}

func (t *templater) tagOf(op string) *Tag {
	name, ok := strings.CutPrefix(op, "{{tag(")
	if !ok {
		return nil
	}
	return t.tags.byName[strings.TrimSuffix(name, ")}}")]
}

func (t *templater) require(op string, row *contract.Row) {
	if tag := t.tagOf(op); tag != nil && tag.Required == "" {
		tag.Required = row.ID
	}
}

func (t *templater) requireAll(entry string, row *contract.Row) {
	for _, op := range operations(entry) {
		t.require(op, row)
	}
}
