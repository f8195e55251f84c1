//go:build integration

package traffic_test

import (
	"fmt"
	"slices"
	"strings"
)

// A subject of the alphabet is a root and a tail. No pattern names the token z, so it stands for all other tokens.
var (
	roots        = []string{"a", "b", "c"}
	literalTails = []string{"x", "y", "z", "x.y", "y.x"}
	patternTails = []string{"x", "x", "y", "*", "*", ">", ">", "*.*", "x.*", "*.y", "x.>", "x.y"}
)

// covers reports whether every subject that inner matches also matches outer.
func covers(outer, inner string) bool {
	for {
		o, outerRest, outerMore := strings.Cut(outer, ".")
		i, innerRest, innerMore := strings.Cut(inner, ".")
		switch {
		case o == ">":
			return true
		case i == ">" || o != "*" && o != i || outerMore != innerMore:
			return false
		case !outerMore:
			return true
		}
		outer, inner = outerRest, innerRest
	}
}

func coveredBy(patterns []string, subject string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool { return covers(p, subject) })
}

// renamed moves a pattern to another root. reference is the format of a reference to a wildcard, and swap reverses their order.
func renamed(pattern, root, reference string, swap bool) string {
	tokens, stars, n := strings.Split(pattern, "."), strings.Count(pattern, "*"), 0
	tokens[0] = root
	for i, token := range tokens {
		if token != "*" {
			continue
		}
		if n++; swap {
			tokens[i] = fmt.Sprintf(reference, stars+1-n)
		} else {
			tokens[i] = fmt.Sprintf(reference, n)
		}
	}
	return strings.Join(tokens, ".")
}

// subjectsOf returns the subjects that the users try: the alphabet, and those that prefixes, partitions, names and parameters add. Both
// estates of a pair must use the same subjects, or a subject that only one of them tries would look like a gain.
func subjectsOf(estates ...*estate) []string {
	var alphabet []string
	for _, root := range roots {
		for _, tail := range literalTails {
			alphabet = append(alphabet, root+"."+tail)
		}
	}
	all := slices.Clone(alphabet)
	for _, e := range estates {
		for _, a := range e.Accounts {
			all = slices.Concat(all, a.routedSubjects(alphabet), a.filledSubjects())
		}
	}
	return unique(all)
}

func (a *account) routedSubjects(alphabet []string) (list []string) {
	for _, im := range a.Imports {
		for _, s := range alphabet {
			if im.Prefix != nil && covers(im.Subject, s) {
				list = append(list, *im.Prefix+"."+s)
			}
		}
	}
	for _, m := range a.Mappings {
		for _, to := range m.To {
			if root, _, ok := strings.Cut(to, ".{{partition"); ok {
				list = append(list, root+".0", root+".1")
			}
		}
	}
	return list
}

func (a *account) filledSubjects() (list []string) {
	for _, u := range a.Users {
		if !u.Scoped {
			continue
		}
		fill := strings.NewReplacer("{{name()}}", u.name(), "{{account-name()}}", a.name())
		for _, entry := range slices.Concat(a.Scope.Pub, a.Scope.Sub) {
			if filled := fill.Replace(entry); filled != entry && !strings.HasPrefix(entry, privateInbox) {
				list = append(list, filled)
			}
		}
	}
	for _, p := range a.Profiles {
		for _, l := range p.Lines {
			for _, u := range p.Users {
				if strings.Contains(l.Subject, "{v}") {
					list = append(list, strings.NewReplacer("{v}", u.Value, ">", "y").Replace(l.Subject))
				}
			}
		}
	}
	return list
}

// wildcardQuestions returns a few fixed patterns, and for each long subject a pattern with a wildcard in the middle.
func wildcardQuestions(subjects []string) []string {
	list := []string{"a.>", "b.*", "c.*.*", "a.*.y"}
	for _, s := range subjects {
		if tokens := strings.Split(s, "."); len(tokens) > 3 {
			tokens[2] = "*"
			list = append(list, strings.Join(tokens, "."))
		}
	}
	return unique(list)
}
