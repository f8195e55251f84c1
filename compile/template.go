package compile

import (
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Template is a profile's permission set as the scope of a signing key. Values that differ between users appear as "{{tag(x)}}", and the
// server fills them in from the user's tags at connect. Fixed values appear as text.
type Template struct {
	Set  *PermissionSet
	Tags []*Tag   // the tags that users carry, sorted by name
	Keys []string // parameters that are the user's own public key and need no tag

	row map[string]*contract.Row // the rows by id, used in messages
}

// Tag is a tag that the users of a template carry.
type Tag struct {
	Name     string `json:"name"`     // in lower case, as the server looks it up
	Param    string `json:"param"`    // the parameter that gives the value; "" for a joined tag
	Row      string `json:"row"`      // joined tag only: the row whose iterations supply the values
	Text     string `json:"text"`     // joined tag only: the part of the row's template that a value replaces
	Several  bool   `json:"several"`  // a user may carry several values
	Optional bool   `json:"optional"` // the parameter, or the iteration, may be without a value
	Required string `json:"required"` // id of a row that needs the tag; "" if a user may lack it

	dotted bool              // a value may be several tokens
	gram   *contract.Grammar // nil for a joined tag
	joined *joinedRow        // nil for a parameter's tag
}

// fixHint returns the hint for parameters that cannot come from user tags, and so need a fixed value in the template.
func fixHint(names ...string) string {
	return "fix " + strings.Join(names, ", ") + " in the template, with --set or in -f FILE (there [] is the empty list, and null no value): " +
		"the template then serves only users with that value"
}

// NewTemplate compiles a profile as the scope of a signing key in one account ("" for the profile's own). The values in fixed become part
// of the template, and problem.Null fixes an optional parameter as absent. Parameters that decide which rows apply, such as the space,
// families and enums, must be fixed or have a default. All others are left to the users' tags. Rows that the server would not enforce
// correctly in a template are refused.
func NewTemplate(c *contract.Contract, topology *contract.Topology, profile *contract.Profile, fixed Input, account string) (*Template, error) {
	account, err := accountFor(topology, profile, account)
	if err != nil {
		return nil, err
	}
	if name := contract.KeyParam(profile); name != "" && fixed.Values[name] != nil {
		return nil, problem.Problems{{Pos: fixed.Pos[name], What: "parameter " + name + " is each user's own key: a template cannot fix it",
			Hint: "leave it out"}}
	}
	if err := checkCeilingBraces(profile); err != nil {
		return nil, err
	}
	t := &templater{c: c, topology: topology, profile: profile, tags: newTags(c, topology, profile, fixed)}
	if t.s, err = t.scope(fixed); err != nil {
		return nil, err
	}
	grants, err := t.resolve(account)
	if err != nil {
		return nil, err
	}
	if grants, err = t.close(grants); err != nil {
		return nil, err
	}
	space, _ := t.s.Param(SpaceParam)
	set := &PermissionSet{Contract: c.Name, Profile: profile.Name, Space: space, Topology: topology.Name, Account: account}
	grants = underCeiling(profile, grants)
	set.Pub, set.Sub = templateList(grants, Pub), templateList(grants, Sub)
	set.keepFound(c, profile)
	out := &Template{Set: set, Tags: t.used(set), Keys: []string{}, row: map[string]*contract.Row{}}
	for _, name := range sorted.Keys(t.tags.open) {
		if t.tags.open[name].op == subjectOperation {
			out.Keys = append(out.Keys, name)
		}
	}
	for row := range c.RowsOf(profile.Name) {
		out.row[row.ID] = row
	}
	return out, t.queues(out).Err()
}

// templateList returns one direction of a template. It merges only exact duplicates, because whether one entry covers another depends on
// the user's tags.
func templateList(grants []Grant, dir Dir) List {
	return newList(entriesOf(listed(grants, dir, false)), entriesOf(listed(grants, dir, true)))
}

// Scope returns the template as the scope of a signing key. It includes the profile's limits and connection types, because a scoped user
// may not state any.
func (t *Template) Scope(key, role, description string, profile *contract.Profile) *jwt.UserScope {
	us := jwt.NewUserScope()
	us.Key, us.Role, us.Description = key, role, description
	us.Template.Permissions = t.Set.JWT()
	terms := contract.LoginTerms(profile)
	if terms.MaxSubscriptions != nil {
		us.Template.Subs = *terms.MaxSubscriptions
	}
	if terms.MaxPayload != nil {
		us.Template.Payload = *terms.MaxPayload
	}
	hours, locale := terms.Hours()
	for _, h := range hours {
		us.Template.Times = append(us.Template.Times, jwt.TimeRange(h))
	}
	us.Template.Locale = locale
	us.Template.Src = append(us.Template.Src, terms.SourceNetworks...)
	us.Template.BearerToken = terms.Bearer
	us.Template.ProxyRequired = terms.ProxyRequired
	us.Template.AllowedConnectionTypes = slices.Clone(terms.ConnectionTypes)
	return us
}

// used returns the tags that the set's entries refer to, sorted by name.
func (t *templater) used(set *PermissionSet) []*Tag {
	named := map[string]bool{}
	for _, list := range set.lists() {
		for _, e := range list {
			for _, op := range operations(e.String()) {
				named[op] = true
			}
		}
	}
	out := []*Tag{}
	for _, name := range sorted.Keys(t.tags.byName) {
		if named[tagOperation(name)] {
			out = append(out, t.tags.byName[name])
		}
	}
	return out
}

// queues refuses queue entries in a list that contains a template. The server drops them from an allow list, and rejects every user if one
// is in a deny list (broker-facts "Scoped signing keys").
func (t *templater) queues(out *Template) problem.Problems {
	var probs problem.Problems
	reported := map[string]bool{}
	for _, list := range out.Set.lists() {
		at := slices.IndexFunc(list, func(e Entry) bool { return len(operations(e.String())) > 0 })
		for _, e := range list {
			if at < 0 || e.Queue == "" || reported[e.Rows[0]] {
				continue
			}
			reported[e.Rows[0]] = true
			row := out.row[e.Rows[0]]
			probs = append(probs, &problem.Problem{Pos: row.Pos, Row: row.ID,
				What: "the broker drops the queue entry " + quote(e.String()) + ", because " + quote(list[at].String()) + " of row " + list[at].Rows[0] +
					" in the same list contains a template",
				Hint: "mint without a template; or fix every parameter that its list names, so that the template is for one user: " +
					strings.Join(t.names(list), ", ")})
		}
	}
	return probs
}

// names returns the parameters whose templates appear in a list.
func (t *templater) names(list []Entry) []string {
	var out []string
	for _, e := range list {
		for _, op := range operations(e.String()) {
			for name, o := range t.tags.open {
				if o.op == op {
					out = append(out, name)
				}
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// operations returns the distinct "{{…}}" templates of an entry, in order.
func operations(entry string) []string {
	var out []string
	for {
		at := strings.Index(entry, "{{")
		if at < 0 {
			return out
		}
		end := strings.Index(entry[at:], "}}")
		if end < 0 {
			return out
		}
		if op := entry[at : at+end+2]; !slices.Contains(out, op) {
			out = append(out, op)
		}
		entry = entry[at+end+2:]
	}
}

// subjectOperation is the user's own public key.
const subjectOperation = "{{subject()}}"

func tagOperation(name string) string { return "{{tag(" + name + ")}}" }

// Fix says which parameters of a profile get a fixed value in a template. The other parameters come from the tags of its users.
type Fix string

// The values of Fix, from the fewest fixed parameters that work to a template for a single user.
const (
	FixLeast Fix = "least" // the space, family member, enums, booleans and records, which select the rows
	FixLists Fix = "lists" // FixLeast and every list
	FixAll   Fix = "all"   // everything but the user's own key
)

// Fixed returns those of a user's parameter values that get a fixed value in a template at the level fix.
func Fixed(p *contract.Profile, values map[string]any, fix Fix) Input {
	out := map[string]any{}
	for name, v := range values {
		at := slices.IndexFunc(p.Params, func(q *contract.Param) bool { return q.Name == name })
		text := at >= 0 && p.Params[at].Type.Kind == contract.TypeScalar
		list := at >= 0 && p.Params[at].Type.Kind == contract.TypeList
		if fix == FixAll || !text && !list || list && fix == FixLists {
			out[name] = v
		}
	}
	delete(out, contract.KeyParam(p))
	if fix == FixAll {
		fixAbsent(p, out)
	}
	return Input{Values: out}
}

// fixAbsent gives each parameter without a value its default, an empty list or problem.Null.
func fixAbsent(p *contract.Profile, values map[string]any) {
	for _, param := range p.Params {
		if _, given := values[param.Name]; given || param.Default == contract.DefaultUserKey {
			continue
		}
		switch {
		case param.Default != nil:
			values[param.Name] = param.Default
		case param.Type.Kind == contract.TypeList:
			values[param.Name] = []any{}
		case param.Optional:
			values[param.Name] = problem.Null{}
		}
	}
}
