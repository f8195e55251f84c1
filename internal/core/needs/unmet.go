package needs

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Need is a grant of the origin that a copy lacks.
type Need struct {
	Loss
	Processes []string // that cannot work without it
	StandsFor string   // the profile that the copy lacks, and in whose place a process takes Profile; or ""
	Withdrawn bool     // on purpose, and in the knowledge of Processes
}

// Of returns what a contract lacks of its [Origin]. The origin's word on processes counts too, because the program's needs do not change
// with a copy. space names the samples.
func Of(c *contract.Contract, space string) (all []Need) {
	origin := Origin(c)
	if origin == nil {
		return nil
	}
	if compile.CheckGrammar(origin.Grammars[compile.SpaceParam], space) != nil {
		space = compile.SampleText(origin.Grammars[compile.SpaceParam], 0)
	}
	add := func(l Loss, standsFor string) {
		profile := cmp.Or(standsFor, l.Profile)
		n := Need{Loss: l, StandsFor: standsFor}
		switch {
		case !followsStores(c, l):
			n.Processes = sorted.Set(Processes(origin, profile, l.Row.ID), Processes(c, profile, l.Row.ID))
		case l.Row.Duty == contract.RoleReplicas: // the provisioner may update that store itself now
			return
		}
		n.Withdrawn = Excused(contract.Withdrawals(c), l, n.Processes)
		all = append(all, n)
	}
	for _, l := range Lost(origin, c, space) {
		if Login(c, origin, l.Profile) == l.Profile {
			add(l, "")
		}
	}
	for _, profile := range sorted.Keys(origin.StandIns) {
		borrowed := comparison{old: origin, next: c, space: space, was: profile, is: Login(c, origin, profile)}
		if borrowed.is == profile {
			continue
		}
		for _, l := range borrowed.lost() {
			add(l, profile)
		}
	}
	return all
}

// followsStores reports whether a loss comes from the stores of a duty that the profile still has. They say what is created, updated or
// deleted, and no process asks for more. But it inspects them whatever they say.
func followsStores(c *contract.Contract, l Loss) bool {
	changesStores := l.Row.Duty != "" && l.Row.Duty != contract.RoleInspect
	return changesStores && l.Deny == nil && States(c, l.Profile, l.Row)
}

// Excused reports whether one of the withdrawals is about a loss, and names all the processes that it breaks.
func Excused(withdrawals []contract.Withdrawal, l Loss, processes []string) bool {
	return slices.ContainsFunc(withdrawals, func(w contract.Withdrawal) bool {
		unnamed := func(process string) bool { return !slices.Contains(w.Breaks, process) }
		return w.Names(l.Row.ID, l.Profile) && !slices.ContainsFunc(processes, unnamed)
	})
}

// Group is what one profile lacks for the same processes. It is not empty.
type Group []Need

// Groups divides the needs that keep accepts, in a fixed order.
func Groups(all []Need, keep func(Need) bool) []Group {
	groups := slice.Group(slice.Filter(all, keep), func(n Need) string { return n.Profile + " " + n.StandsFor + NeededBy(n.Processes) })
	return slice.Map(sorted.Values(groups), func(needs []Need) Group { return needs })
}

// Unmet reports whether a need is not withdrawn.
func Unmet(n Need) bool { return !n.Withdrawn }

// Harms reports whether a need matters to a running space: no withdrawal lets a process work without its grant.
func Harms(n Need) bool { return Unmet(n) || len(n.Processes) > 0 }

func (g Group) rows() []string { return slice.Map(g, func(n Need) string { return n.Row.ID }) }

// String continues a sentence that begins with the profile.
func (g Group) String() string {
	first := g[0]
	rows := g.rows()
	rows[0] += first.Example()
	text := "lacks a grant of the built-in row " + textfmt.Some(rows, 4) + NeededBy(first.Processes)
	if first.StandsFor != "" {
		text += ", which logs in as " + first.Profile + " while the contract has no profile " + first.StandsFor
	}
	return text
}

// Line returns the line that withdraws the group, without a reason.
func (g Group) Line() string {
	breaks := ""
	if len(g[0].Processes) > 0 {
		breaks = "breaks: [" + strings.Join(g[0].Processes, ", ") + "], "
	}
	return fmt.Sprintf(`- {withdrawn: [%s], profile: %s, %sreason: "..."}`, strings.Join(g.rows(), ", "), cmp.Or(g[0].Profile, `"*"`), breaks)
}

// Missed returns what is [Possible] in the origin of c by the rows that one of its profiles lacks.
func Missed(c *contract.Contract, all []Need, profile, space string) []compile.Grant {
	own := slice.Filter(all, func(n Need) bool { return n.Profile == profile })
	if len(own) == 0 {
		return nil
	}
	origin := Origin(c)
	topology, _ := origin.Topology("") // every contract has a default topology
	return slice.Filter(Possible(compile.NewEvaluator(origin, topology), origin.Profiles[profile], space), func(g compile.Grant) bool {
		return slices.ContainsFunc(own, func(n Need) bool { return n.Row == g.Row })
	})
}
