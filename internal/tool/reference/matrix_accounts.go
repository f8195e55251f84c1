package reference

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// accounts writes the account of every resource and profile in each topology, and the exports.
func (p *matrixPage) accounts() {
	var rows [][]string
	for _, t := range p.c.Topologies {
		name := code(t.Name)
		if def, _ := p.c.Topology(""); def == t {
			name += " (default)"
		}
		rows = append(rows, []string{name, codes(t.Accounts)})
	}
	p.table([]string{"topology", "accounts of a space"}, rows)
	p.line("")
	p.line("`%s` is the broker's system account, in every topology. A profile with several accounts has a credential in each; the first is",
		contract.SystemAccount)
	p.line("its home.")
	p.line("")
	p.table(p.withTopologies("resource"), p.resourceAccounts())
	p.line("")
	p.table(p.withTopologies("profile"), p.profileAccounts())
	p.line("")
	p.exports()
}

func (p *matrixPage) resourceAccounts() [][]string {
	var rows [][]string
	for _, r := range streamsFirst(p.c) {
		row := []string{link("Resource", r.ID)}
		for _, t := range p.c.Topologies {
			row = append(row, t.Account(r.ID, r.Home))
		}
		rows = append(rows, row)
	}
	return rows
}

func (p *matrixPage) profileAccounts() [][]string {
	var rows [][]string
	for _, profile := range sorted.Values(p.c.Profiles) {
		row := []string{link("Profile", profile.Name)}
		for _, t := range p.c.Topologies {
			row = append(row, strings.Join(compile.Accounts(p.c, t, profile), ", "))
		}
		rows = append(rows, row)
	}
	return rows
}

// withTopologies returns a table header: the given columns, then one for each topology.
func (p *matrixPage) withTopologies(columns ...string) []string {
	head := slices.Clone(columns)
	for _, t := range p.c.Topologies {
		head = append(head, code(t.Name))
	}
	return head
}

func (p *matrixPage) exports() {
	var rows [][]string
	for _, row := range p.c.Rows {
		if op := row.Op; op.Kind == contract.OpShare {
			rows = append(rows, []string{row.ID, op.Type, code(op.Subject.String()), op.From, strings.Join(op.To, ", "), codes(row.Topologies),
				row.Class, escape(row.Cite), links("Residual", row.Residuals)})
		}
	}
	if len(rows) == 0 {
		p.line("No account exports anything to another.")
		return
	}
	p.table([]string{"export", "type", "subject", "from", "to", "topologies", "class", "clause", "residuals"}, rows)
}
