package policycmd

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
)

// inTableOrder lists under each line of a document's table the rows that cite it, and then the rows that cite none.
func inTableOrder(rows []matrixRow, table []string) []matrixRow {
	out := []matrixRow{}
	add := func(line string, wanted func(matrixRow) bool) {
		for _, row := range slice.Filter(rows, wanted) {
			row.Line = line
			out = append(out, row)
		}
	}
	for _, line := range table {
		add(line, func(row matrixRow) bool { return row.cites(line) })
	}
	add("Outside the table", func(row matrixRow) bool { return !slices.ContainsFunc(table, row.cites) })
	return out
}

// cites reports whether a citation such as "§3; §4 Read, Write (fixed here)" names a line such as "§4 Write".
func (r matrixRow) cites(line string) bool {
	section, name, _ := strings.Cut(line, " ")
	for part := range strings.SplitSeq(r.Cite, ";") {
		names, ok := strings.CutPrefix(strings.TrimSpace(part)+" ", section+" ")
		if ok && strings.Contains(", "+names, ", "+name) {
			return true
		}
	}
	return false
}
