package assess

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/compare"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/describe"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/needs"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// KeyRow is the key of an item about a row of a contract.
const KeyRow = "row"

// Rows returns what each profile of a contract gains and loses. It compiles the sample users of both versions under both, so a row counts
// if an edit anywhere changes what it grants.
func (c Change) Rows() (items []apply.Item) {
	if !c.Edited {
		return nil
	}
	for _, name := range sorted.Set(contract.DeclaredProfiles(c.Old.Contract), contract.DeclaredProfiles(c.Next.Contract)) {
		item := apply.Item{Kind: apply.KindProfile, Name: name, Effect: apply.Change}
		was := c.Old.stated(name)
		is := c.Next.stated(name)
		switch {
		case was == nil:
			item.Mark = apply.Add
			items = append(items, item)
		case is == nil:
			item.Mark = apply.Remove
			items = append(items, item)
		}
		item.Mark = apply.Look
		for _, item.Key = range sorted.Set(sorted.Keys(was), sorted.Keys(is)) {
			if was != nil && is != nil && was[item.Key] != is[item.Key] {
				item.Text = item.Key + " " + cmp.Or(was[item.Key], "none") + " → " + cmp.Or(is[item.Key], "none")
				items = append(items, item)
			}
		}
		items = append(items, c.rowsOf(name)...)
	}
	return slices.Concat(items, c.declarations(), c.clauses())
}

// Terms returns what a credential of a profile has beside its rows, or nil if there is no such profile.
func (v *Version) Terms(name string) map[string]string {
	p := v.Profiles[name]
	if p == nil {
		return nil
	}
	return map[string]string{
		"account":           v.account(v.topology.Account(p.Name, p.Home)),
		"lifetime":          fmt.Sprintf("%s, %v, at most %v", p.Lifetime.Class, p.Lifetime.Default, max(p.Lifetime.Default, p.Lifetime.Max)),
		"connection types":  strings.Join(p.ConnectionTypes(), ", "),
		"source_networks":   strings.Join(p.SourceNetworks, ", "),
		"max_subscriptions": strings.TrimPrefix(fmt.Sprint(p.Subs), "0"),
		"max_payload":       strings.TrimPrefix(fmt.Sprint(p.MaxPayload), "0"),
	}
}

// stated is Terms with what decides whether a credential can be minted.
func (v *Version) stated(name string) map[string]string {
	terms := v.Terms(name)
	if terms == nil {
		return nil
	}
	p := v.Profiles[name]
	terms["trust"] = p.Trust
	terms["gate"] = fmt.Sprint(v.GateOf(p))
	for _, param := range describe.Params(v.Contract, p) {
		terms["parameter "+param.Name] = strings.TrimSpace(param.Shape + " " + param.Default)
	}
	return terms
}

func (c Change) rowsOf(profile string) (items []apply.Item) {
	named := map[[2]string]bool{}
	var rows []string // of each item
	add := func(mark string, grants []compile.Grant) {
		for _, g := range grants {
			if key := [2]string{mark, g.Row.ID}; !named[key] {
				named[key] = true
				rows = append(rows, g.Row.ID)
				items = append(items, apply.Item{Mark: mark, Kind: apply.KindProfile, Name: profile, Effect: apply.Change, Key: KeyRow,
					Text: c.rowText(profile, g)})
			}
		}
	}
	for _, in := range c.samples(profile) {
		had, errOld := c.Old.grants(profile, in)
		has, errNext := c.Next.grants(profile, in)
		alike := errOld == nil && errNext == nil // otherwise its parameters differ, and only the text of a row tells
		add(apply.Remove, slice.Filter(beyond(had, has), func(g compile.Grant) bool { return alike || !c.Next.states(profile, g.Row) }))
		add(apply.Add, slice.Filter(beyond(has, had), func(g compile.Grant) bool { return alike || !c.Old.states(profile, g.Row) }))
	}
	for i, item := range items {
		if item.Mark == apply.Remove && !named[[2]string{apply.Add, rows[i]}] && c.Next.holds(profile, rows[i]) {
			items[i].Text += "; the profile keeps the rest of this row"
		}
	}
	return items
}

func (v *Version) holds(profile, row string) bool {
	has := func(r *contract.Row) bool { return r.ID == row && r.Holds(profile) && r.In(v.topology.Name) }
	return v.Profiles[profile] != nil && slices.ContainsFunc(v.Rows, has)
}

// states reports whether a profile has a row that is written like one of another version.
func (v *Version) states(profile string, row *contract.Row) bool {
	return slices.ContainsFunc(v.Rows, func(r *contract.Row) bool {
		return r.ID == row.ID && r.Holds(profile) && describe.LongForm(v.Contract, r) == describe.LongForm(v.Contract, row)
	})
}

func (c Change) samples(profile string) (inputs []compile.Input) {
	for _, v := range []*Version{c.Old, c.Next} {
		if v.Profiles[profile] == nil {
			continue
		}
		for _, s := range compile.Samples(v.Contract, v.Profiles[profile], v.space, 0) {
			if !slices.ContainsFunc(inputs, func(in compile.Input) bool { return reflect.DeepEqual(in, s.Input) }) {
				inputs = append(inputs, s.Input)
			}
		}
	}
	return inputs
}

// rowText has an example of the difference, if the profile has the row in both versions.
func (c Change) rowText(profile string, g compile.Grant) string {
	text := KeyRow + " " + g.Row.ID + ": "
	if g.Deny {
		text += "deny "
	}
	text += string(g.Row.Op.Kind) + " " + describe.Target(&g.Row.Op)
	if g.Stored != nil {
		return fmt.Sprintf("%s (differs in that it delivers %s)", text, g.Stored[0])
	}
	if c.Old.holds(profile, g.Row.ID) && c.Next.holds(profile, g.Row.ID) && string(g.Entry.Pattern) != g.Row.Op.Subject.Source {
		text += fmt.Sprintf(" (differs in %s %s)", g.Dir, g.Entry)
	}
	return text
}

// beyond returns the grants of one version that make a difference to a user: the allows that give more than the other version, and the denies
// that withhold what the other version gives. It also returns the allows that only pull other stored messages. Only these keep a subject
// in Stored.
func beyond(one, other map[string][]compile.Grant) (found []compile.Grant) {
	same := func(a, b compile.Grant) bool {
		return a.Entry == b.Entry && a.Dir == b.Dir && a.Deny == b.Deny && slices.Equal(a.Stored, b.Stored)
	}
	for _, account := range sorted.Keys(one) {
		if slices.EqualFunc(one[account], other[account], same) {
			continue
		}
		gains := compare.Grants(other[account], one[account])
		losses := compare.Grants(one[account], other[account])
		allows := slice.Filter(other[account], func(g compile.Grant) bool { return !g.Deny })
		pulled := slices.Concat(slice.Map(allows, func(g compile.Grant) []subject.Pattern { return g.Stored })...)
		for _, g := range one[account] {
			gives := slices.ContainsFunc(gains, func(gain compare.Gain) bool { return gain.Deny == nil && same(gain.Allow, g) })
			withholds := slices.ContainsFunc(losses, func(loss compare.Gain) bool { return loss.Deny != nil && same(*loss.Deny, g) })
			if gives || withholds {
				g.Stored = nil
				found = append(found, g)
			} else if further := resources.Uncovered(g.Stored, pulled); further != "" && !g.Deny && subject.Covers(subject.API+">", g.Entry.Pattern) {
				g.Stored = []subject.Pattern{further}
				found = append(found, g)
			}
		}
	}
	return found
}

// grants is [Grants] by the run's names for the accounts.
func (v *Version) grants(profile string, in compile.Input) (map[string][]compile.Grant, error) {
	own, err := needs.Grants(v.Contract, v.topology, profile, in)
	renamed := map[string][]compile.Grant{}
	for account, grants := range own {
		renamed[v.account(account)] = grants
	}
	return renamed, err
}
