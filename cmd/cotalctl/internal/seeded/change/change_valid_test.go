//go:build integration

package change

import (
	"maps"
	"slices"
	"strings"

	"github.com/nats-io/nats-server/v2/server"
)

// This file has the rules of docs/reference/policy-keys.md that random policies would often break. They only keep invalid policies rare.

func (p changePolicy) valid() bool {
	for i, s := range p.Stores {
		for _, other := range p.Stores[:i] {
			if other.Name == s.Name || p.account(other.Account) == p.account(s.Account) && changeOverlap(s.Subjects, other.Subjects) {
				return false
			}
		}
	}
	for i, f := range p.Profiles {
		for _, other := range p.Profiles[:i] {
			if other.Name == f.Name || strings.HasPrefix(f.Inbox, "box") && strings.HasPrefix(other.Inbox, "box") && f.Inbox != other.Inbox {
				return false
			}
		}
		if strings.Contains(f.Inbox, "{u}") && f.Params["u"] != "token" ||
			slices.ContainsFunc(f.Lines, func(l changeLine) bool { return !p.validLine(f, l) }) {
			return false
		}
	}
	return len(p.Profiles) > 0
}

func (p changePolicy) validLine(f changeProfile, l changeLine) bool {
	s, _ := p.store(l.Store)
	if len(s.Subjects) > 0 && !changeOverlap(s.Subjects, f.anyHolder().expand(l.patterns()...)) {
		return false
	}
	name := l.consumer(f.Name)
	params := changePlaceholders(name)
	oneInbox := f.Inbox == "" && !slices.Contains(slices.Collect(maps.Values(f.Params)), "token")
	if l.reads() && oneInbox && len(params) > 0 {
		return false
	}
	if l.Op == "consume" {
		inFilter := changePlaceholders(strings.Join(l.Filters, " "))
		unnamed := slices.ContainsFunc(inFilter, func(p string) bool { return !slices.Contains(params, p) })
		if unnamed || slices.ContainsFunc(params, func(p string) bool { return l.provided() || f.Params[p] == "dotted" }) {
			return false
		}
	}
	for _, g := range p.Profiles {
		for _, m := range g.Lines {
			switch {
			case m.Store != l.Store:
			case s.bucket() && l.firstCharacter() == "{" && strings.ContainsAny(m.firstCharacter(), "xy") &&
				changeOverlap(f.anyHolder().expand(l.patterns()...), g.anyHolder().expand(m.patterns()...)):
				return false
			case l.Op != "consume":
			case m.Op == "read" && len(params) > 0:
				return false
			case m.Op == "consume" && m.consumer(g.Name) == name && (m.provided() != l.provided() || !slices.Equal(m.Filters, l.Filters)):
				return false
			}
		}
	}
	return true
}

// firstCharacter tells whether the keys of a line begin with a placeholder or with a fixed word.
func (l changeLine) firstCharacter() string { return (strings.Join(l.Filters, "") + ">")[:1] }

func changeOverlap(these, those []string) bool {
	return slices.ContainsFunc(these, func(a string) bool {
		return slices.ContainsFunc(those, func(b string) bool { return server.SubjectsCollide(a, b) })
	})
}
