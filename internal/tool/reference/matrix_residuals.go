package reference

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// residuals writes what a compromised user can still do, and which rows allow it.
func (p *matrixPage) residuals() {
	p.line("What a compromised user with a row can still do, and what limits the damage.")
	for _, r := range sorted.Values(p.c.Residuals) {
		p.heading(3, "Residual "+r.ID)
		p.line("- Who: %s.", escape(r.Who))
		p.line("- Can: %s.", escape(r.Can))
		p.line("- Bound: %s%s.", escape(r.Bound), cited(r.Cite))
		if len(r.Reaches) > 0 {
			p.line("- Only for permissions that reach %s.", codes(templates(r.Reaches)))
		}
		if len(r.Deputy) > 0 {
			p.line("- The server can be made to publish: %s ([classes](https://github.com/cotalctl/cotalctl/blob/main/docs/contract-format.md#residuals)).", codes(r.Deputy))
		}
		rows, holders := rowsWith(p.c, r)
		switch {
		case len(rows) == 0:
			p.line("- No row has it.")
			continue
		case slices.Contains(holders, "*"):
			p.line("- Profiles: every profile.")
		default:
			p.line("- Profiles: %s.", links("Profile", holders))
		}
		p.line("- Rows (%d): %s.", len(rows), strings.Join(rows, ", "))
	}
}

// rowsWith returns the rows that declare a residual and their sorted profiles. "*" means every profile.
func rowsWith(c *contract.Contract, r *contract.Residual) (rows, holders []string) {
	for _, row := range c.Rows {
		if slices.Contains(row.Residuals, r.ID) {
			rows = append(rows, row.ID)
			holders = append(holders, row.Profiles...)
		}
	}
	slices.Sort(holders)
	return rows, slices.Compact(holders)
}
