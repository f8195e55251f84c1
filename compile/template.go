package compile

import (
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/subject"
)

// Template is a profile's permission set as the scope of a signing key. Values that differ between users appear as "{{tag(x)}}", and the
// server fills them in from the user's tags at connect. Fixed values appear as text.
type Template struct {
	Set  *PermissionSet
	Tags []*Tag   // the tags that users carry, sorted by name
	Keys []string // parameters that are the user's own public key and need no tag

	row map[string]*contract.Row // by id, for messages
}

// Tag is a tag that the users of a template carry.
type Tag struct {
	Name     string `json:"name"`     // in lower case, as the server looks it up
	Param    string `json:"param"`    // the parameter that gives the value; "" for a joined tag
	Row      string `json:"row"`      // joined tag only: the row; each of its bindings gives one value
	Text     string `json:"text"`     // joined tag only: the part of the row's template that a value replaces
	Several  bool   `json:"several"`  // a user may carry several values
	Optional bool   `json:"optional"` // the parameter, or the iteration, may be without a value
	Required string `json:"required"` // id of a row that needs the tag; "" if a user may lack it

	dotted bool              // a value may be several tokens
	gram   *contract.Grammar // nil for a joined tag
	joined *joinedRow        // nil for a parameter's tag
}

// fixHint is the hint for parameters that a template cannot leave to tags.
func fixHint(names ...string) string {
	return "fix " + strings.Join(names, ", ") + " in the template, with --set or in -f FILE (there [] is the empty list, and null no value): " +
		"it then is for holders with that value alone"
}

// NewTemplate compiles a profile as the scope of a signing key in one account ("" for the profile's own). The values in fixed become part
// of the template, and contract.Null fixes an optional parameter as absent. Parameters that decide which rows apply, such as the space,
// families and enums, must be fixed or have a default. All others are left to the users' tags. Rows that the server would not enforce
// correctly in a template are refused.
func NewTemplate(c *contract.Contract, topology *contract.Topology, profile *contract.Profile, fixed Input, account string) (*Template, error) {
	account, err := accountFor(topology, profile, account)
	if err != nil {
		return nil, err
	}
	if name := contract.KeyParam(profile); name != "" && fixed.Values[name] != nil {
		return nil, contract.Problems{{Pos: fixed.Pos[name], What: "parameter " + name + " is each user's own key: a template cannot fix it",
			Hint: "leave it out"}}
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
	set.Pub, set.Sub = templateList(grants, Pub), templateList(grants, Sub)
	out := &Template{Set: set, Tags: t.used(set), Keys: []string{}, row: map[string]*contract.Row{}}
	for _, name := range contract.SortedKeys(t.tags.open) {
		if t.tags.open[name].op == subjectOperation {
			out.Keys = append(out.Keys, name)
		}
	}
	for _, row := range c.Rows {
		out.row[row.ID] = row
	}
	return out, t.queues(out).Err()
}

// accountFor validates an account name, and returns the profile's own account for "".
func accountFor(t *contract.Topology, p *contract.Profile, account string) (string, error) {
	home := t.Account(p.Name, p.Home)
	switch {
	case account == "":
		account = home
	case account != home && account != contract.SystemAccount && !slices.Contains(t.Accounts, account):
		return "", fmt.Errorf("account %s is not one of topology %s, want one of %s", quote(account), t.Name, strings.Join(t.Accounts, ", "))
	}
	return account, nil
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
	if profile.Subs > 0 {
		us.Template.Subs = profile.Subs
	}
	if profile.MaxPayload > 0 {
		us.Template.Payload = profile.MaxPayload
	}
	us.Template.Src = append(us.Template.Src, profile.SourceNetworks...)
	us.Template.BearerToken = profile.Bearer()
	us.Template.AllowedConnectionTypes = slices.Clone(profile.ConnectionTypes())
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
	for _, name := range contract.SortedKeys(t.tags.byName) {
		if named[tagOperation(name)] {
			out = append(out, t.tags.byName[name])
		}
	}
	return out
}

// lists returns publish allow, publish deny, subscribe allow and subscribe deny.
func (s *PermissionSet) lists() [4][]Entry {
	return [4][]Entry{s.Pub.Allow, s.Pub.Deny, s.Sub.Allow, s.Sub.Deny}
}

// queues refuses queue entries in a list that contains a template. The server drops them from an allow list, and rejects every user if one
// is in a deny list (broker-facts "Scoped signing keys").
func (t *templater) queues(out *Template) contract.Problems {
	var probs contract.Problems
	told := map[string]bool{}
	for _, list := range out.Set.lists() {
		at := slices.IndexFunc(list, func(e Entry) bool { return len(operations(e.String())) > 0 })
		for _, e := range list {
			if at < 0 || e.Queue == "" || told[e.Rows[0]] {
				continue
			}
			told[e.Rows[0]] = true
			row := out.row[e.Rows[0]]
			probs = append(probs, &contract.Problem{Pos: row.Pos, Row: row.ID,
				What: "the broker drops the queue entry, because another entry of its list holds a template",
				Got:  quote(e.String()) + " beside " + quote(list[at].String()) + " of row " + list[at].Rows[0], Want: "no template in the list",
				Hint: "mint without a template; or fix every parameter that its list names, so that the template is for one holder: " +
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

// close is [Close] for templates. Each closing deny must be safe for every value that the users' tags can have.
func (t *templater) close(grants []Grant) ([]Grant, error) {
	var probs contract.Problems
	out := slices.Clone(grants)
	for i := range grants {
		g := &grants[i]
		if g.Dir != Sub || g.Deny {
			continue
		}
		closing, open := subject.Closing(g.Entry)
		if !open {
			continue
		}
		if p := t.soundClosing(grants, i, closing.Pattern); p != nil {
			probs = append(probs, p)
			continue
		}
		t.requireAll(string(closing.Pattern), g.Row) // the broker refuses a user that lacks a tag of a deny
		out = append(out, Grant{Row: g.Row, Rows: g.Rows, Deny: true, Dir: Sub, Entry: closing})
	}
	return out, probs.Err()
}
