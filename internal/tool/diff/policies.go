package diff

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/assess"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Edit is the change of one policy in its own lines, as in the plan of apply.
type Edit struct {
	Policy      string       `json:"policy"`
	File        string       `json:"file,omitempty"` // within a directory
	Items       []apply.Item `json:"items"`
	Environment string       `json:"environment,omitempty"`

	described apply.Description
}

// Policies compares two versions of a policy. old may be nil.
func Policies(old, next *contract.Contract, now time.Time) *Report {
	a, b := newSide(now), newSide(now)
	if old != nil {
		a.addContract(old, "")
	}
	b.addContract(next, "")
	return Compare(a, b)
}

// renamedAs returns the side with the names that the policies of next have for its profiles.
func (s *Side) renamedAs(next *Side) *Side {
	for _, file := range sorted.Keys(s.policies) {
		was, is := s.policies[file], next.policies[file]
		if is == nil || is.Name != was.Name || len(contract.RenamesOf(was, is)) == 0 {
			continue
		}
		c := *s
		c.parties = slices.DeleteFunc(slices.Clone(c.parties), func(p *party) bool { return p.file == file })
		c.contracts = slices.DeleteFunc(slices.Clone(c.contracts), func(other *contract.Contract) bool { return other == was })
		c.byID, c.profiles, c.policies = maps.Clone(c.byID), maps.Clone(c.profiles), maps.Clone(c.policies)
		maps.DeleteFunc(c.byID, func(id identity, _ *party) bool { return id.file == file })
		maps.DeleteFunc(c.profiles, func(_ string, p *profile) bool { return p.in.Contract == was })
		c.addContract(contract.Renamed(was, is), file)
		s = &c
	}
	return s
}

// describe adds the edits of the policies, and finds the group of lines that each party belongs to.
func (r *Report) describe(old, renamed, next *Side) {
	r.groups = map[string]*apply.Group{}
	for _, file := range sorted.Keys(next.policies) {
		was, is := old.policies[file], next.policies[file]
		if was == nil && next.dir == "" && !old.Empty() || was != nil && was.Name != is.Name {
			continue
		}
		plan := apply.NewPlan(is.Name, "")
		plan.Add(slices.Concat(apply.Diff(was, is), apply.UserDiff(was, is))...)
		if len(plan.Items) > 0 {
			plan.Add(slices.Concat(apply.Newcomers(was, is), flows(was, is))...)
		}
		if was != nil && len(was.Users) > 0 && is.Users == nil {
			plan.Warn(apply.Note, apply.KindPolicy, is.Name, "without the key users, apply revokes none of them; to do that, write users: {}")
		}
		if len(plan.Items) == 0 {
			continue
		}
		for i, item := range plan.Items {
			plan.Items[i].Text = old.hide(next.hide(item.Text))
		}
		edit := Edit{Policy: is.Name, File: file, Items: plan.Items, described: apply.Describe(plan.Items)}
		r.Edits = append(r.Edits, edit)
		r.assign(edit, renamed)
		r.assign(edit, next)
	}
	for _, p := range slices.Concat(renamed.parties, next.parties) {
		if p.asFound { // no line shows what it had
			delete(r.groups, p.label)
		}
	}
	for _, c := range r.Gained {
		if g := r.groups[c.User]; g != nil {
			g.Remark = " (new access)"
		}
	}
}

// flows returns none for a policy that does not compile, which the report has as unknown.
func flows(old, next *contract.Contract) (items []apply.Item) {
	if change, err := assess.BetweenPolicies(old, next); err == nil {
		items, _ = change.Flows()
	}
	return items
}

// Loses reports whether anybody loses access, or messages that its lines still ask for.
func (r *Report) Loses() bool {
	stops := func(e Edit) bool {
		return slices.ContainsFunc(e.Items, func(i apply.Item) bool { return i.Stops != "" })
	}
	return len(r.Lost) > 0 || slices.ContainsFunc(r.Edits, stops)
}

func (r *Report) assign(edit Edit, s *Side) {
	groups := map[[2]string]*apply.Group{}
	for _, g := range edit.described {
		groups[[2]string{g.Kind, g.Name}] = g
	}
	for _, line := range apply.Consumers(s.policies[edit.File]) {
		if g := groups[[2]string{apply.KindProfile, line.Profile}]; g != nil {
			groups[[2]string{apply.KindConsumer, line.Resource + "/" + line.Name}] = g
		}
	}
	for _, p := range s.parties {
		key := [2]string{p.kind, p.name}
		switch p.kind {
		case apply.KindUser:
			key[0] = apply.KindProfile
			key[1], _, _ = strings.Cut(p.name, ".")
		case apply.KindStream:
			key[0], key[1] = apply.StoreName(p.name)
		case apply.KindAccount:
			key = [2]string{apply.KindPolicy, edit.Policy}
		}
		if groups[key] != nil && p.file == edit.File {
			r.groups[p.label] = groups[key]
		}
	}
}

// reasons is what the lines of one group can account for.
type reasons struct {
	anyGain  bool
	limit    bool     // a gain other than a subject
	subjects bool     // a store takes further ones
	settings []string // of a store; a line may imply a setting that it does not name
}

func reasonsOf(g *apply.Group) *reasons {
	r := &reasons{}
	for _, i := range g.Items {
		switch {
		case i.AboutStore() && i.Key != "":
			r.settings = slice.AppendNew(r.settings, i.Key)
			r.subjects = r.subjects || i.Key == "subjects" && i.Mark == apply.Add
		case i.Key == "expires", strings.HasPrefix(i.Key, "max_"):
			r.limit = true
		case i.Key == contract.KeyWas:
		case i.Mark == apply.Add, i.Key == "deny", i.Kind == apply.KindUser && i.Key != "":
			r.anyGain = true
		}
	}
	return r
}

func (r *reasons) explain(gain Change) bool {
	bySetting := slices.ContainsFunc(r.settings, func(key string) bool { return strings.Contains(gain.What, key) })
	bySubjects := r.subjects && gain.Pattern != ""
	byLimit := r.limit && gain.Kind != kindSubject
	return r.anyGain || bySetting || bySubjects || byLimit
}

// explainer returns a test of whether a line of its own group can account for a change. A move to another account is always shown.
func (r *Report) explainer() func(c Change, gained bool) bool {
	known := map[*apply.Group]*reasons{}
	return func(c Change, gained bool) bool {
		g := r.groups[c.User]
		if g == nil {
			return false
		}
		if known[g] == nil {
			known[g] = reasonsOf(g)
		}
		moves := c.Kind == apply.KindAccount && g.Kind == apply.KindProfile
		return !moves && (!gained || known[g].explain(c))
	}
}
