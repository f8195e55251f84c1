package reference

import (
	"slices"

	"github.com/cotalctl/cotalctl/internal/contract"
)

// grids writes who does what to which resource. Streams and buckets get separate tables, so that each fits a screen.
func (p *matrixPage) grids() {
	p.line("Who does what to which resource, over all topologies, from the rows as they resolve for a full holder. `m:` are the letters of")
	p.line("mediated rows (one trusted writer per store, CAS and schema enforced there), `d:` those of direct rows (the broker confines the")
	p.line("subject, readers parse closed). `%s` is what no stream stores, `%s` what the broker itself answers. The rows of every profile",
		coreColumn, brokerColumn)
	p.line("are left out.")
	p.line("")
	var letters [][]string
	for _, o := range operations {
		letters = append(letters, []string{code(string(o.letter)), o.means})
	}
	p.table([]string{"letter", "operation"}, letters)
	var streams, buckets []string
	for _, r := range contract.Sorted(p.c.Resources) {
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
	for _, profile := range contract.SortedKeys(p.c.Profiles) {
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
