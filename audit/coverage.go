package audit

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/audit/invariants"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Coverage says how much of a contract its audit has accounted for. The findings A110 to A113 name the rest.
type Coverage struct {
	Topologies []string `json:"topologies"`
	Rows       Share    `json:"rows"`      // compiled for each of their profiles
	IdleRows   []string `json:"idle_rows"` // rows that give no profile a permission: exports, and loops over kinds that do not exist
	Profiles   Share    `json:"profiles"`  // confined
	Stores     Share    `json:"stores"`    // with owners and a creator
	Consumers  Share    `json:"consumers"` // with a creator
	Invariants int      `json:"invariants"`
	Rules      int      `json:"rules"` // the Rego rules that ran
	Also       []string `json:"also"`  // what else the caller has checked, in words
}

// Share counts the declarations of one kind.
type Share struct {
	Covered int `json:"covered"`
	Of      int `json:"of"`
}

func coverageOf(cfg Config, runs []*run) *Coverage {
	c := cfg.Contract
	out := &Coverage{IdleRows: []string{}, Also: []string{}, Rules: len(PolicyRules(cfg.Rules))}
	gaps := map[string][]string{}
	for _, r := range runs {
		if name := r.Contract.Placed.Name; !slices.Contains(out.Topologies, name) {
			out.Topologies = append(out.Topologies, name)
		}
		for _, g := range r.gaps {
			gaps[g.Kind] = append(gaps[g.Kind], g.Name)
		}
		for _, name := range slice.Filter(sorted.Keys(c.Profiles), func(name string) bool { return !r.profiles[name] }) {
			gaps[invariants.GapProfile] = append(gaps[invariants.GapProfile], name)
			for row := range c.RowsOf(name) {
				gaps[invariants.GapRow] = append(gaps[invariants.GapRow], row.ID)
			}
		}
	}
	for _, row := range c.Rows {
		grants := func(name string) bool { return c.Profiles[name] != nil && !compile.Idle(c, c.Profiles[name], row) }
		if !slices.ContainsFunc(c.HoldersOf(row), grants) {
			out.IdleRows = append(out.IdleRows, row.ID)
		} else if !slices.ContainsFunc(out.Topologies, row.In) {
			gaps[invariants.GapRow] = append(gaps[invariants.GapRow], row.ID)
		}
	}
	share := func(kind string, of int) Share { return Share{of - len(sorted.Set(gaps[kind])), of} }
	out.Rows = share(invariants.GapRow, len(c.Rows))
	out.Profiles = share(invariants.GapProfile, len(c.Profiles))
	out.Stores = share(invariants.GapStore, len(c.Resources))
	out.Consumers = share(invariants.GapConsumer, len(c.Consumers))
	out.Invariants = len(slice.Filter(c.Invariants, func(inv *contract.Invariant) bool { return slices.ContainsFunc(out.Topologies, inv.In) }))
	return out
}

func (s Share) text(noun string) string {
	if s.Covered == s.Of {
		return textfmt.Count(s.Of, noun)
	}
	return fmt.Sprintf("%d of %s", s.Covered, textfmt.Count(s.Of, noun))
}

// String returns the last line of a report.
func (c *Coverage) String() string {
	rows := c.Rows.text("row")
	if len(c.IdleRows) > 0 {
		rows += fmt.Sprintf(" (%d idle)", len(c.IdleRows))
	}
	said := fmt.Sprintf("Covered %s, %s, %s and %s in %s, by %s and %s", rows, c.Profiles.text("profile"), c.Stores.text("store"),
		c.Consumers.text("consumer"), strings.Join(c.Topologies, " and "), textfmt.Count(c.Invariants, "invariant"), textfmt.Count(c.Rules, "rule"))
	return strings.Join(append([]string{said}, c.Also...), "; ") + "."
}
