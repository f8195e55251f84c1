package explain

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/explain/decision"
)

// paramMend handles a call that the profile would allow for another value of a parameter, such as alice asking for bob's subject. It returns
// "" unless exactly one subject is missing.
func (u *User) paramMend(c change) string {
	if len(c.add) != 1 || !u.Known() || u.Input.Contract == nil || u.Input.Contract.Profiles[u.Profile] == nil {
		return ""
	}
	near, at := u.nearest(c.add[0])
	if near == nil {
		return ""
	}
	for _, p := range u.Input.Contract.Profiles[u.Profile].Params {
		notOwn := func(g subject.Grant) bool {
			tokens := strings.Split(string(g.Pattern), ".")
			return at == len(tokens) || tokens[at] != u.Tags[p.Name]
		}
		if !slices.ContainsFunc(near, notOwn) {
			return fmt.Sprintf("Use the credential's own %s in the subject, as in %s.", p.Name, near[0].Pattern)
		}
		if !slices.ContainsFunc(near, func(g subject.Grant) bool { return !u.repeatsFor(g, p.Name) }) {
			return lines(fmt.Sprintf("Its nearest entry, %s, comes from the parameter %s.", near[0].Pattern, p.Name),
				"To allow more such subjects, add a value to "+p.Name+" and mint it again; --key keeps the user key.")
		}
	}
	return ""
}

// nearest returns the allow entries that match the most leading tokens of a need, and the position of the token that differs.
func (u *User) nearest(n decision.Need) (near []subject.Grant, at int) {
	want := strings.Split(n.Pattern, ".")
	for g := range u.May.Allows(subject.Pub, subject.Sub) {
		have, i := strings.Split(string(g.Pattern), "."), 0
		for i < min(len(have), len(want)) && (have[i] == want[i] || have[i] == "*") {
			i++
		}
		switch {
		case g.Dir.Verb() != n.Dir || i == 0:
		case i > at:
			near, at = []subject.Grant{g}, i
		case i == at:
			near = append(near, g)
		}
	}
	return near, at
}

// repeatsFor reports whether an entry comes from a row that is repeated for each element of a list parameter.
func (u *User) repeatsFor(g subject.Grant, param string) bool {
	over := func(e contract.Each) bool { return slices.Equal(e.Path, []string{param}) }
	return slices.ContainsFunc(u.Input.Contract.Rows, func(r *contract.Row) bool {
		return slices.Contains(u.Rows(g), r.ID) && slices.ContainsFunc(r.Each, over)
	})
}
