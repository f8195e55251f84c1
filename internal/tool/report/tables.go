package report

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/tool/whocan"
)

// table lists the things or the users of one account. page/tables.js draws the omitted rows on demand, in the same way.
type table struct {
	Of               string // "things" or "groups"
	Account          int
	Name, Totals     string // "" for the only account
	Open             bool
	Left, Mid, Right string
	Rows             []row
	Drawn            int    // number of rows, not counting the account-wide ones
	More             string // the count of omitted rows, as text
}

type row struct {
	ID          string
	Name        name
	Wide        bool
	Left, Right cell
}

type cell struct {
	Names       names
	Note, Arrow string
}

// edge is a line with its group.
type edge struct {
	*Line
	group *Group
}

// layout is the data in the order of the tables.
type layout struct {
	*Data
	edges  [][2][]edge // indexed by thing and direction
	things [][]int     // indexed by account
	groups [][]*Group  // indexed by account
}

func newLayout(d *Data) *layout {
	l := &layout{d, make([][2][]edge, len(d.Things)), make([][]int, len(d.Accounts)), make([][]*Group, len(d.Accounts))}
	for i, t := range d.Things {
		l.things[t.Account] = append(l.things[t.Account], i)
	}
	for _, g := range d.Groups {
		l.groups[g.Account] = append(l.groups[g.Account], g)
		for dir, lines := range g.lines() {
			for _, e := range shownEdges(g, lines) {
				l.edges[e.Thing][dir] = append(l.edges[e.Thing][dir], e)
			}
		}
	}
	return l
}

func shownEdges(g *Group, lines []*Line) []edge {
	return slice.Map(slice.Filter(lines, func(l *Line) bool { return !l.Hidden }), func(l *Line) edge { return edge{l, g} })
}

// tables returns the table of each account that has rows. The first tables are shown expanded.
func (l *layout) tables(of func(account, room int) table) (tables []table) {
	drawn := 0
	for account, name := range l.Accounts {
		t := of(account, max(0, min(rowsInTable, rowsInPart-drawn)))
		if t.Account, t.Open = account, drawn < rowsInTable; len(l.Accounts) > 1 {
			t.Name, t.Totals = name, totals(l.groups[account], slice.Map(l.things[account], func(i int) *Resource { return l.Things[i] }))
			if n := len(membersOf(slice.Filter(l.groups[account], mayDoEverything))); n > 0 {
				t.Totals += "; " + number(n) + " may do everything"
			}
		}
		if drawn += len(t.Rows); len(t.Rows) > 0 || t.More != "" {
			tables = append(tables, t)
		}
	}
	return tables
}

func addRows[T any](t *table, items []T, room int, draw func(T) row) {
	t.Drawn = min(len(items), room)
	if t.Rows = append(t.Rows, slice.Map(items[:t.Drawn], draw)...); t.Drawn < len(items) {
		t.More = count(len(items)-t.Drawn, "more row")
	}
}

func (l *layout) thingTable(account, room int) table {
	t := table{Of: "things", Left: "can write", Mid: "stream, bucket or subject", Right: "can read"}
	if all := slice.Filter(l.groups[account], mayDoEverything); len(all) > 0 {
		c := cell{Arrow: "solid", Names: listOf(all, l.href(whocan.EverySubject, "", account), func(g *Group) name {
			n := l.groupName(g)
			if g.hasDenies() {
				n.Label = "with exceptions"
			}
			return n
		})}
		t.Rows = []row{{Name: name{Text: "everything in " + l.Accounts[account]}, Left: c, Right: c}}
	}
	var named []int
	for _, i := range l.things[account] {
		if l.Things[i].Name != "" {
			named = append(named, i)
		} else if len(l.edges[i][writing])+len(l.edges[i][reading]) > 0 {
			t.Rows = append(t.Rows, l.thingRow(i))
		}
	}
	addRows(&t, named, room, l.thingRow)
	return t
}

func (l *layout) groupTable(account, room int) table {
	t := table{Of: "groups", Left: "can read", Mid: "user", Right: "can write"}
	addRows(&t, slice.Filter(l.groups[account], func(g *Group) bool { return !g.Everything && !g.Refused }), room, l.groupRow)
	return t
}

func (l *layout) thingRow(i int) row {
	t, n := l.Things[i], l.thingName(i)
	side := func(edges []edge, note string) cell {
		slices.SortStableFunc(edges, func(a, b edge) int { return len(b.group.Members) - len(a.group.Members) })
		return l.cell(edges, n.Href, note, func(e edge) (name, int) { return l.groupName(e.group), e.group.Account })
	}
	if t.Name != "" {
		n.Label = t.Kind
	}
	return row{n.Href[1:], n, t.Name == "", side(l.edges[i][writing], t.WriteNote), side(l.edges[i][reading], t.ReadNote)}
}

func (l *layout) groupRow(g *Group) row {
	n := l.groupName(g)
	side := func(lines []*Line) cell {
		edges, note := slice.Filter(shownEdges(g, lines), func(e edge) bool { return l.Things[e.Thing].Kind != whocan.CopyTarget }), ""
		if g.Unknown {
			note = "not known"
		} else if len(edges) == 0 {
			note = "nothing listed here"
		}
		return l.cell(edges, n.Href, note, func(e edge) (name, int) { return l.thingName(e.Thing), l.Things[e.Thing].Account })
	}
	if g.Profile {
		n.Label = "profile"
	}
	return row{ID: n.Href[1:], Name: n, Left: side(g.Reads), Right: side(g.Writes)}
}

// cell lists the groups of a resource, or the resources of a group. end returns the name and account to show for an edge.
func (l *layout) cell(edges []edge, href, note string, end func(edge) (name, int)) cell {
	slices.SortStableFunc(edges, func(a, b edge) int { return a.rank() - b.rank() })
	c := cell{Note: note, Names: listOf(edges, href, func(e edge) name {
		n, account := end(e)
		if n.New = e.New; l.Things[e.Thing].Kind != whocan.CopyTarget {
			n.Label = e.Label
		}
		if l.Things[e.Thing].Account != e.group.Account {
			n.Label = strings.TrimSuffix("in "+l.Accounts[account]+" · "+n.Label, " · ")
		}
		return n
	})}
	if slices.ContainsFunc(edges, func(e edge) bool { return e.Means&(itself|whocan.Deletes|whocan.Changes) != 0 }) {
		c.Arrow = "solid"
	} else if len(edges) > 0 {
		c.Arrow = "dashed"
	}
	return c
}

// rank sorts important lines first, so that they are not hidden behind "and 2 more".
func (l *Line) rank() int {
	direct := l.Means&itself != 0
	return slices.Index([]bool{l.Means&(whocan.Deletes|whocan.Changes) != 0, l.New, direct && l.Parts == nil, direct, true}, true)
}
