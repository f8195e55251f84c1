package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
)

// serverJudge checks one server with a usable VARZ answer. An empty status means that the check does not apply to it.
type serverJudge func(m *member) (got string, status Status, hint string)

// perServer returns a check's result for each server. A server with an unusable answer gets a skip.
func (j *judging) perServer(want string, judge serverJudge) []Result {
	return j.rows(j.view.members, want, judge)
}

// perServing is like perServer, but leaves out the leaf node servers that serve no account of the space.
func (j *judging) perServing(want string, judge serverJudge) []Result {
	return j.rows(j.serving(), want, judge)
}

func (j *judging) rows(members []*member, want string, judge serverJudge) []Result {
	var out []Result
	for _, m := range members {
		r := Result{Server: &m.Name, Want: want, Status: Skip}
		if r.Got, r.Hint = m.unreadable(); r.Got == "" {
			r.Got, r.Status, r.Hint = judge(m)
		}
		if r.Status != "" {
			out = append(out, r)
		}
	}
	return out
}

// unreadable returns why this server's answers cannot be used, and a hint. why is "" if they can.
func (m *member) unreadable() (why, hint string) {
	switch {
	case m.conflict:
		return "the server gave two different answers", "see " + idFanOut
	case m.unlinked:
		return "the answer came from a server that no connection leads to", "see " + idFanOut
	case m.malformed != "":
		return "a malformed answer: " + m.malformed, "see " + idFanOut
	case m.err != nil:
		return fmt.Sprintf("error %d: %s", m.err.Code, m.err.Description), "the server answered with an error; its log says why"
	}
	return "", ""
}

// serving returns the servers that may serve an account of the space.
func (j *judging) serving() []*member {
	core := j.view.core()
	return slices.DeleteFunc(slices.Clone(j.view.members), func(m *member) bool { return j.view.systemLeafOnly(m, core) })
}

// usable returns the servers that may serve an account of the space and that gave a usable VARZ answer.
func (j *judging) usable() []*member {
	return slices.DeleteFunc(j.serving(), func(m *member) bool {
		why, _ := m.unreadable()
		return why != ""
	})
}

// systemLeafOnly reports whether m is a leaf node in the system account only. Such a server answers requests but serves no account of the space,
// so its settings do not matter. Both ends of the connection must confirm this.
func (v *view) systemLeafOnly(m *member, core map[string]bool) bool {
	if core[m.ID] || m.varz == nil || m.leafs == nil || m.unlinked {
		return false
	}
	for _, account := range m.varz.LeafAccounts {
		if account != m.varz.SystemAccount {
			return false
		}
	}
	for _, l := range m.leafs.Leafs {
		if l.Account != m.varz.SystemAccount {
			return false
		}
	}
	reported := 0
	for _, other := range v.members {
		if other.ID == m.ID {
			continue
		}
		if other.Name == m.Name { // ambiguous: LEAFZ identifies a server by name only
			return false
		}
		for _, account := range other.accountsOf(m.Name) {
			if other.varz == nil || account != other.varz.SystemAccount || m.extends(other) {
				return false
			}
			reported++
		}
	}
	return reported > 0
}

// accountsOf returns the accounts in which the named server is connected to m as a leaf node.
func (m *member) accountsOf(name string) []string {
	var out []string
	if m.leafs != nil {
		for _, l := range m.leafs.Leafs {
			if l.Name == name {
				out = append(out, l.Account)
			}
		}
	}
	return out
}

// extends reports whether the JetStream of a leaf server is part of its hub's, so that it may hold streams of the space.
func (m *member) extends(hub *member) bool {
	js, other := m.varz.JetStream, hub.varz.JetStream
	return js != nil && other != nil && js.Domain == other.Domain
}

// valueGroup is a group of servers with the same value for a setting.
type valueGroup struct {
	value   string
	members []*member
}

// groupByValue groups servers by value. The first group is the norm: the largest one or, in a tie, the one with the first server name. So the
// result does not depend on which server the doctor is connected to. The other groups are sorted by value.
func groupByValue(members []*member, value func(*member) string) []valueGroup {
	by := map[string][]*member{}
	for _, m := range members {
		v := value(m)
		by[v] = append(by[v], m)
	}
	out := []valueGroup{}
	for v, ms := range by {
		out = append(out, valueGroup{v, ms})
	}
	slices.SortFunc(out, func(a, b valueGroup) int { return cmp.Compare(a.value, b.value) })
	norm := 0
	for i, g := range out {
		is := out[norm].members
		if len(g.members) > len(is) || len(g.members) == len(is) && g.members[0].Name < is[0].Name {
			norm = i
		}
	}
	if norm > 0 {
		g := out[norm]
		out = slices.Insert(slices.Delete(out, norm, norm+1), 0, g)
	}
	return out
}

func (g valueGroup) has(id string) bool {
	return slices.ContainsFunc(g.members, func(m *member) bool { return m.ID == id })
}

// differing formats groups as "A on n1, n2; B on n3".
func differing(groups []valueGroup) string {
	var out []string
	for _, g := range groups {
		out = append(out, fmt.Sprintf("%s on %s", orNone(g.value), memberNames(g.members)))
	}
	return strings.Join(out, "; ")
}

func orNone(s string) string { return cmp.Or(s, "none") }

// verdict collects what a check sees on one server. A failure outweighs notes.
type verdict struct {
	status Status
	got    []string
	hints  []string
}

func (f *verdict) fail(got, hint string) {
	if f.status != Fail { // a failure replaces earlier notes
		*f = verdict{status: Fail}
	}
	f.add(got, hint)
}

func (f *verdict) note(got, hint string) {
	if f.status != Fail {
		f.add(got, hint)
	}
}

func (f *verdict) add(got, hint string) {
	f.got = append(f.got, got)
	f.hints = slice.AppendNew(f.hints, hint)
}

// row returns the collected result. If nothing was collected, it returns a pass whose text is the argument clean.
func (f *verdict) row(clean string) (string, Status, string) {
	if len(f.got) == 0 {
		return clean, Pass, ""
	}
	return strings.Join(f.got, "; "), cmp.Or(f.status, Pass), strings.Join(f.hints, "; ")
}

func memberNames(members []*member) string {
	return strings.Join(slice.Map(members, func(m *member) string { return m.Name }), ", ")
}
