package reference

import (
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// grids writes who does what to which resource. Streams and buckets get separate tables, so that each fits a screen.
func (p *matrixPage) grids() {
	p.line("What each profile can do to each resource in any topology, with all its parameters given. Letters after `m:` come from mediated")
	p.line("rows: one trusted writer per store enforces CAS and the schema. Letters after `d:` come from direct rows: the broker confines the")
	p.line("subject, and readers parse strictly. `%s` means subjects that no stream stores, and `%s` requests that the broker answers itself.",
		coreColumn, brokerColumn)
	p.line("Rows that every profile has are left out.")
	p.line("")
	var letters [][]string
	for _, o := range operations {
		letters = append(letters, []string{code(string(o.letter)), o.means})
	}
	p.table([]string{"letter", "operation"}, letters)
	var streams, buckets []string
	for _, r := range sorted.Values(p.c.Resources) {
		if r.Bucket {
			buckets = append(buckets, r.ID)
		} else {
			streams = append(streams, r.ID)
		}
	}
	p.grid("Streams", streams)
	p.grid("Buckets", buckets)
	p.grid("Core subjects and the broker", []string{coreColumn, brokerColumn})
}

// grid writes one table, without the profiles whose cells are all empty.
func (p *matrixPage) grid(name string, columns []string) {
	p.heading(3, name)
	head := []string{"profile"}
	for _, column := range columns {
		if _, resource := p.c.Resources[column]; resource {
			column = link("Resource", column)
		}
		head = append(head, column)
	}
	var rows [][]string
	for _, profile := range sorted.Keys(p.c.Profiles) {
		row := []string{link("Profile", profile)}
		for _, column := range columns {
			row = append(row, p.access.cell(profile, column))
		}
		if slices.ContainsFunc(row[1:], func(cell string) bool { return cell != "" }) {
			rows = append(rows, row)
		}
	}
	p.table(head, rows)
}
