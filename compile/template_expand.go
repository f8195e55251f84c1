package compile

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// MaxExpansions is the server's limit on the entries that one list of a template expands to.
const MaxExpansions = 4096

// UserTags returns the tags for the user whose parameter values are in s: the profile's usual tags and those that the template uses. NewScope
// has already checked the values against their grammars.
func (t *Template) UserTags(s *Scope) ([]string, error) {
	tags, err := s.Tags()
	if err != nil {
		return nil, err
	}
	var probs problem.Problems
	for _, tag := range t.Tags {
		values, err := tag.values(s)
		if err != nil {
			return nil, err
		}
		if len(values) == 0 && tag.Required != "" {
			row := t.row[tag.Required]
			probs = append(probs, &problem.Problem{Pos: row.Pos, Row: row.ID,
				What: "the template grants this row to every user, but this user has no tag " + tag.Name + ", because " + tag.about() + " has no value",
				Hint: "give it one, or mint without a template"})
		}
		for _, v := range values {
			if strings.ContainsAny(v, " \t\r\n\f{}") {
				probs = append(probs, &problem.Problem{What: "tag " + tag.Name + " cannot be " + quote(v) +
					": white space or braces would change how the broker reads the template"})
			}
			tags = append(tags, tag.Name+":"+v)
		}
	}
	slices.Sort(tags)
	return slices.Compact(tags), probs.Err()
}

// about describes the tag's values for a message.
func (tag *Tag) about() string {
	if tag.joined != nil {
		return tag.Text
	}
	return "parameter " + tag.Param
}

// values returns the tag's values for the parameters of s.
func (tag *Tag) values(s *Scope) ([]string, error) {
	if tag.joined != nil {
		return tag.joined.values(s)
	}
	v := s.params[tag.Param]
	switch {
	case v == nil:
		return nil, nil
	case !v.isList:
		return []string{v.asToken()}, nil
	}
	out := make([]string, len(v.list))
	for i, e := range v.list {
		out[i] = e.asToken()
	}
	return out, nil
}

// values evaluates j.span once for each iteration of the row.
func (j *joinedRow) values(s *Scope) ([]string, error) {
	outer := *s
	outer.unbound = j.row.Unbound
	var out []string
	err := outer.Each(j.row.Each, j.when, func(s *Scope) error {
		text, err := s.Text(j.span)
		if err == nil && text == "" {
			err = fmt.Errorf("row %s: a value of the tag %s is empty", j.row.ID, j.tag.Name)
		}
		out = append(out, text)
		return err
	})
	slices.Sort(out)
	return slices.Compact(out), err
}

// Expand returns the permissions that the server gives a user with these tags and this public key (nats-server
// processUserPermissionsTemplate).
func (t *Template) Expand(tags []string, userKey string) (*PermissionSet, error) {
	var grants []Grant
	for i, list := range t.Set.lists() {
		before := len(grants)
		for _, e := range list {
			texts, err := expandEntry(e.String(), tags, userKey, i%2 == 1)
			if err != nil {
				return nil, err
			}
			for _, text := range texts {
				entry, err := subject.ParseEntry(text)
				if err != nil {
					return nil, fmt.Errorf("template entry %s: %w", e, err)
				}
				grants = append(grants, Grant{Row: t.row[e.Rows[0]], Rows: e.Rows, Deny: i%2 == 1, Dir: []Dir{Pub, Sub}[i/2], Entry: entry})
			}
		}
		if n := len(grants) - before; n > MaxExpansions {
			return nil, &problem.Problem{What: fmt.Sprintf("the template expands to %d entries, but the broker refuses a user with more than %d in one list",
				n, MaxExpansions),
				Hint: "shorten the lists, or mint without a template"}
		}
	}
	out := *t.Set
	out.Pub, out.Sub = Minimize(grants)
	return &out, nil
}

// expandEntry substitutes tag values. A missing tag drops an allow entry and is an error in a deny entry.
func expandEntry(entry string, tags []string, userKey string, deny bool) ([]string, error) {
	entry = strings.ReplaceAll(entry, subjectOperation, userKey)
	ops := operations(entry)
	if len(ops) == 0 {
		return []string{entry}, nil
	}
	name := strings.TrimSuffix(strings.TrimPrefix(ops[0], "{{tag("), ")}}")
	var out []string
	found := false
	for _, tag := range tags {
		v, ok := strings.CutPrefix(tag, name+":")
		if !ok {
			continue
		}
		found = true
		more, err := expandEntry(strings.ReplaceAll(entry, ops[0], v), tags, userKey, deny)
		if err != nil {
			return nil, err
		}
		if out = append(out, more...); len(out) > MaxExpansions {
			break
		}
	}
	if !found && deny {
		return nil, fmt.Errorf("template entry %s: the user has no tag %q, and the broker refuses a user that lacks a tag used in a deny", entry, name)
	}
	return out, nil
}

// Same returns an error unless the template gives a user with these tags the same permissions as compiling s directly, without [Smallest].
func (t *Template) Same(s *Scope, tags []string, userKey string) error {
	if fixedUnderCeiling(s.profile) { // both are compiled in the same way
		return nil
	}
	set, err := t.Expand(tags, userKey)
	if err != nil {
		return err
	}
	grants, err := Resolve(s, t.Set.Account)
	if err == nil {
		grants, err = Close(grants)
	}
	if err != nil {
		return err
	}
	flat := &PermissionSet{}
	flat.Pub, flat.Sub = Minimize(grants)
	var probs problem.Problems
	name := [4]string{"publish allow", "publish deny", "subscribe allow", "subscribe deny"}
	got, want := set.lists(), flat.lists()
	for i := range got {
		probs = append(probs, t.differs("has a "+name[i]+" that the parameters do not produce", got[i], want[i])...)
		probs = append(probs, t.differs("lacks a "+name[i]+" that the parameters produce", want[i], got[i])...)
	}
	return probs.Err()
}

// differs reports the entries of list that no entries of from cover. A queue entry needs an identical entry; a plain one must lie within the
// union of the plain entries.
func (t *Template) differs(what string, list, from []Entry) problem.Problems {
	var plain []subject.Pattern
	has := map[[2]string]bool{}
	for _, f := range from {
		if has[[2]string{f.Pattern, f.Queue}] = true; f.Queue == "" {
			plain = append(plain, subject.Pattern(f.Pattern))
		}
	}
	var probs problem.Problems
	for _, e := range list {
		if has[[2]string{e.Pattern, e.Queue}] || e.Queue == "" && subject.CoveredBy(subject.Pattern(e.Pattern), plain) {
			continue
		}
		row := t.row[e.Rows[0]]
		probs = append(probs, &problem.Problem{Pos: row.Pos, Row: row.ID, What: "the template " + what + ": " + quote(e.String()),
			Hint: "mint without a template"})
	}
	return probs
}
