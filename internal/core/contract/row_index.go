package contract

import (
	"iter"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// rowIndex has the rows of each profile, for one value of Contract.Rows.
type rowIndex struct {
	rows      []*Row
	byProfile map[string][]*Row
}

// IndexRows makes [Contract.RowsOf] fast for a contract with many profiles. Call it again after you change the profiles of a row. The
// index is ignored once Rows is another slice.
func (c *Contract) IndexRows() {
	c.index = &rowIndex{c.Rows, map[string][]*Row{}}
	for _, row := range c.Rows {
		for _, name := range c.HoldersOf(row) {
			c.index.byProfile[name] = append(c.index.byProfile[name], row)
		}
	}
}

// HoldersOf returns the names of the profiles that have a row, sorted.
func (c *Contract) HoldersOf(row *Row) []string {
	if slices.Contains(row.Profiles, "*") {
		return slices.DeleteFunc(sorted.Keys(c.Profiles), func(name string) bool { return slices.Contains(row.Except, name) })
	}
	return sorted.Set(row.Profiles)
}

// RowsOf yields the rows that a profile has, in declaration order.
func (c *Contract) RowsOf(profile string) iter.Seq[*Row] {
	return func(yield func(*Row) bool) {
		rows := c.Rows
		indexed := c.index != nil && len(rows) > 0 && len(rows) == len(c.index.rows) && &rows[0] == &c.index.rows[0]
		if indexed {
			rows = c.index.byProfile[profile]
		}
		for _, row := range rows {
			if (indexed || row.Holds(profile)) && !yield(row) {
				return
			}
		}
	}
}

// AdminRow returns a row that a profile has because of "admin: true" in a policy, or nil.
func (c *Contract) AdminRow(profile string) *Row {
	for row := range c.RowsOf(profile) {
		if row.Short == "admin" {
			return row
		}
	}
	return nil
}
