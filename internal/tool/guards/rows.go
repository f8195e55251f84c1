package guards

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/needs"
	"github.com/cotalctl/cotalctl/internal/tool/diff"
)

// addRows adds the rows that grant more or less than in the base.
func (all *Changes) addRows(own *audit.Report) {
	base, next := all.base.Contract, all.next.Contract
	space := compile.SampleText(base.Grammars[compile.SpaceParam], 0)
	wider := diff.WiderRows(base, next)
	if len(wider) > 0 {
		all.addWider(wider, needs.Lost(next, base, space))
	}
	lost := needs.Lost(base, next, space)
	all.addDenies(lost)
	if len(lost) == 0 {
		return
	}
	required := all.failOnNewlyUnmet(own, space)
	withdrawn := all.newWithdrawals()
	lost = slices.DeleteFunc(lost, func(l needs.Loss) bool {
		reported := slices.ContainsFunc(required, func(n needs.Need) bool { return sameGrant(n.Loss, l) })
		byDeclaration := l.Deny == nil && needs.States(next, l.Profile, l.Row) // such as a store's name, whose change is listed
		return reported || byDeclaration || needs.Excused(withdrawn, l, all.processes(l.Profile, l.Row.ID))
	})
	for _, same := range sorted.Values(slice.Group(lost, func(l needs.Loss) string { return cmp.Or(l.Deny, l.Row).ID })) {
		all.addLost(same, wider)
	}
}

func sameGrant(a, b needs.Loss) bool { return a.Profile == b.Profile && a.Row.ID == b.Row.ID }

func profilesOf(losses []needs.Loss) []string {
	return sorted.Set(slice.Map(losses, func(l needs.Loss) string { return l.Profile }))
}

// addWider adds the rows whose text may grant something new. That the guards of the base admit such a row proves little: owners do not say
// how much of a store is used, and an invariant may be looser than the rows that it was written for. Nor do samples prove that nobody gains.
func (all *Changes) addWider(rows map[string]*contract.Row, gained []needs.Loss) {
	byRow := slice.Group(gained, func(l needs.Loss) string { return l.Row.ID })
	for _, row := range sorted.Values(rows) {
		gainers := profilesOf(byRow[row.ID])
		all.profiles = append(all.profiles, gainers...)
		if all.breaks(row.ID) {
			continue
		}
		says := "is new or changed, although no sample user gains by it"
		if len(gainers) > 0 {
			says = mayGrantMore + cmp.Or(textfmt.Some(gainers, 3), "other accounts")
		}
		all.addAs(row.ID, Finding(checks.ChangedGuard, "row "+row.ID, says, row.Pos), all.rowContent(row)...)
	}
}

const mayGrantMore = "is new or changed, and may grant more to "

// rowContent is what the digest of a changed row covers. Stored entries of accepted.yaml depend on its wording.
func (all *Changes) rowContent(row *contract.Row) []string {
	return []string{"row " + row.ID, mayGrantMore + textfmt.Some(all.next.HoldersOf(row), 3), diff.Canonical(row)}
}

// breaks reports whether a row is already listed as breaking a guard of the base.
func (all *Changes) breaks(row string) bool {
	c := all.byName[row]
	return c != nil && slices.ContainsFunc(c.findings, func(f audit.Finding) bool { return f.Code == checks.BreaksBase })
}

// addLost adds what profiles lose of one row, or by one deny.
func (all *Changes) addLost(lost []needs.Loss, wider map[string]*contract.Row) {
	first := lost[0]
	id := cmp.Or(first.Deny, first.Row).ID
	losers := profilesOf(lost)
	all.profiles = append(all.profiles, losers...)
	var processes []string
	for _, l := range lost {
		processes = sorted.Set(processes, all.processes(l.Profile, l.Row.ID))
	}
	takes := "takes a grant from " + cmp.Or(textfmt.Some(losers, 3), "other accounts") + first.Example() + needs.NeededBy(processes)
	row := slice.Find(all.next.Rows, func(row *contract.Row) bool { return row.ID == id })
	f := Finding(checks.ChangedGuard, "row "+id, "is removed, which "+takes, first.Row.Pos)
	content := []string{"removed", diff.Canonical(first.Row)}
	if row != nil {
		f = Finding(checks.ChangedGuard, "row "+id, "now "+takes, row.Pos)
		content = all.rowContent(row)
		if slices.Contains(row.Profiles, "*") { // its text does not show that a profile is gone
			content = append(content, losers...)
		}
	}
	if wider[id] != nil { // the digest has the whole row already
		content = nil
	}
	f.Guard = all.base.line(fmt.Sprintf("%s:%d", first.Row.Pos.File, first.Row.Pos.Line))
	all.addAs(id, f, content...)
}

// processes is [needs.Processes] by the base and its origin.
func (all *Changes) processes(profile, row string) []string {
	base := all.base.Contract
	return sorted.Set(needs.Processes(base, profile, row), needs.Processes(cmp.Or(needs.Origin(base), base), profile, row))
}

// failOnNewlyUnmet returns the required grants whose loss own reports, unless the base lacked them too. It makes errors of their findings.
func (all *Changes) failOnNewlyUnmet(own *audit.Report, space string) (reported []needs.Need) {
	before := slice.Filter(needs.Of(all.base.Contract, space), needs.Unmet)
	isNew := func(n needs.Need) bool {
		return !slices.ContainsFunc(before, func(b needs.Need) bool {
			// A process has the same samples in both versions, and no row of the base under this id would show that it loses more.
			losesMore := n.StandsFor != "" && len(sorted.Set(n.Grants, b.Grants)) > len(b.Grants)
			return sameGrant(b.Loss, n.Loss) && !losesMore
		})
	}
	for _, g := range needs.Groups(needs.Of(all.next.Contract, space), needs.Unmet) {
		at := slices.IndexFunc(own.Findings, func(f audit.Finding) bool { return f.Code == checks.LostGrant && strings.HasSuffix(f.Hint, g.Line()) })
		if at >= 0 && slices.ContainsFunc(g, isNew) {
			own.Findings[at].Severity = audit.Error
			reported = append(reported, slice.Filter(g, isNew)...)
		}
	}
	return reported
}

// addDenies adds the new or wider denies that take nothing from a sample user. They may name another user or space.
func (all *Changes) addDenies(lost []needs.Loss) {
	for _, row := range diff.WiderDenies(all.base.Contract, all.next.Contract) {
		if !slices.ContainsFunc(lost, func(l needs.Loss) bool { return l.Deny == row }) {
			says := "is new or changed, and may deny more to " + textfmt.Some(all.next.HoldersOf(row), 3)
			all.add(row.ID+"/tighter", Finding(checks.ChangedGuard, "row "+row.ID, says, row.Pos), diff.Canonical(row))
		}
	}
}

// newWithdrawals leaves out those of the base, which were about an earlier change. A reworded line is not new, but a second one is.
func (all *Changes) newWithdrawals() (added []contract.Withdrawal) {
	about := func(w contract.Withdrawal) string { return w.Row + " " + w.Profile }
	before := slice.Group(contract.Withdrawals(all.base.Contract), about)
	for _, same := range sorted.Values(slice.Group(contract.Withdrawals(all.next.Contract), about)) {
		if len(same) > len(before[about(same[0])]) {
			added = append(added, same...)
		}
	}
	return added
}
