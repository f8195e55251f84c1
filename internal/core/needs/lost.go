// Package needs says what a contract must grant at least. [Lost] compares two versions of a contract. [Of] holds a copy against the built-in
// contract that it began as, whose rows cite the specification, so that no list of required grants is written beside the matrix.
package needs

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/compare"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Loss says that a profile can no longer do all that a row let it do.
type Loss struct {
	Profile string        // "" for a row that exports
	Row     *contract.Row // of the old version
	Grants  []string      // what sample users have lost; empty if only the text of the row tells
	Deny    *contract.Row // the row of the next version that denies it, or nil
}

// Example returns a lost permission, as a clause that follows the row's id, or "".
func (l Loss) Example() string {
	if len(l.Grants) == 0 {
		return ""
	}
	text := l.Grants[0]
	if l.Deny != nil {
		text += ", which row " + l.Deny.ID + " denies"
	}
	return " (" + text + ")"
}

// Lost returns what the profiles of old lose in next, by profile and then in the order of the rows. It compares what sample users get, so
// a row may be renamed, split or merged. The samples are of the given space.
func Lost(old, next *contract.Contract, space string) []Loss {
	sameNames := alike(vocabulary(old), vocabulary(next))
	lost := slices.Concat(slice.Parallel(contract.DeclaredProfiles(old), func(name string) []Loss {
		c := comparison{old: old, next: next, space: space, was: name, is: name}
		if sameNames && c.sameRows() && alike(old.Profiles[name], next.Profiles[name]) {
			return nil
		}
		return c.lost()
	})...)
	for _, row := range old.Rows {
		if row.Op.Kind == contract.OpShare && !States(next, "", row) {
			lost = append(lost, Loss{Row: row})
		}
	}
	return lost
}

// comparison holds the profile was of old against the profile is of next.
type comparison struct {
	old, next *contract.Contract
	space     string
	was, is   string

	compared map[*contract.Row]bool
	losses   map[*contract.Row]*Loss
}

func (c *comparison) lost() (lost []Loss) {
	c.compared = map[*contract.Row]bool{}
	c.losses = map[*contract.Row]*Loss{}
	for _, in := range c.samples() {
		for _, topology := range c.old.Topologies {
			c.compare(topology, in)
		}
	}
	for row := range c.old.RowsOf(c.was) {
		switch {
		case row.Deny:
		case c.losses[row] != nil:
			lost = append(lost, *c.losses[row])
		case !c.compared[row] && !States(c.next, c.is, row):
			lost = append(lost, Loss{Profile: c.is, Row: row})
		}
	}
	return lost
}

func (c *comparison) sameRows() bool {
	return slices.EqualFunc(slices.Collect(c.old.RowsOf(c.was)), slices.Collect(c.next.RowsOf(c.is)), sameReach)
}

// samples returns users that meet the conditions of both versions, and users that lack one parameter, on which a new condition may depend.
func (c *comparison) samples() (inputs []compile.Input) {
	was := c.old.Profiles[c.was]
	all := compile.Samples(c.old, was, c.space, 0)
	if is := c.next.Profiles[c.is]; is != nil {
		all = append(all, compile.Samples(c.next, is, c.space, 0)...)
	}
	if !c.sameRows() {
		for _, s := range slices.Clone(all) {
			for _, param := range slice.Filter(was.Params, func(p *contract.Param) bool { return p.Optional }) {
				values := maps.Clone(s.Input.Values)
				delete(values, param.Name)
				all = append(all, compile.Sample{Input: compile.Input{Values: values}})
			}
		}
		all = append(all, compile.DistinctSamples(c.old, was, c.space)...)
	}
	for _, s := range all {
		for _, param := range was.Params { // another default takes no grant from a user who asks for the old one
			choice := param.Type.Kind == contract.TypeEnum || param.Type.Kind == contract.TypeBool
			if choice && param.Default != nil && s.Input.Values[param.Name] == nil {
				s.Input.Values[param.Name] = param.Default
			}
		}
		if !slices.ContainsFunc(inputs, func(in compile.Input) bool { return reflect.DeepEqual(in, s.Input) }) {
			inputs = append(inputs, s.Input)
		}
	}
	return inputs
}

// compare notes what one user loses. A user whom either version refuses tells nothing.
func (c *comparison) compare(topology *contract.Topology, in compile.Input) {
	placed, kept := c.next.Topology(topology.Name)
	if !kept {
		return
	}
	had, err := Grants(c.old, topology, c.was, in)
	if err != nil {
		return
	}
	has, err := Grants(c.next, placed, c.is, in)
	if err != nil {
		return
	}
	for _, account := range sorted.Keys(had) {
		for _, g := range had[account] {
			c.compared[g.Row] = c.compared[g.Row] || !g.Deny
		}
		for _, lost := range compare.Grants(has[successor(account, topology, placed)], had[account]) {
			g := lost.Allow
			if c.losses[g.Row] == nil {
				c.losses[g.Row] = &Loss{Profile: c.is, Row: g.Row}
			}
			if lost.Deny != nil {
				c.losses[g.Row].Deny = cmp.Or(c.losses[g.Row].Deny, lost.Deny.Row)
			}
			l := c.losses[g.Row]
			l.Grants = slice.AppendNew(l.Grants, fmt.Sprintf("%s %s in account %s", g.Dir, g.Entry, account))
		}
	}
}

// successor returns the name that an account has in the next version. A renamed one keeps its place in the list.
func successor(account string, old, next *contract.Topology) string {
	at := slices.Index(old.Accounts, account)
	if at < 0 || at >= len(next.Accounts) || slices.Contains(next.Accounts, account) {
		return account
	}
	return next.Accounts[at]
}
