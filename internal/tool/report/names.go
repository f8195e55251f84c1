package report

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/tool/whocan"
)

// How much the page shows at once. page/draw.js has the same numbers.
const (
	namesInCell  = 3  // one more is shown if that completes the list
	namesInPrint = 30 // also the limit when scripts are off
	rowsInTable  = 60
	rowsInPart   = 600 // the total for all accounts
	itemsInList  = 6
	itemsInPage  = 500 // the limit for one list
)

// name is a user, group or thing as the page shows it.
type name struct {
	Text, Count, Label string
	Href               string // "" if it no longer exists
	New                bool
}

// names is a list of names. First is always visible, and Rest is shown on demand.
type names struct {
	First, Rest  []name
	More, Beyond string // how many names follow First, and how many are left out after Rest
	Href         string // link to the full list, or ""
}

func listOf[T any](items []T, href string, show func(T) name) names {
	if len(items) <= namesInCell+1 {
		return names{First: slice.Map(items, show)}
	}
	all := slice.Map(items[:min(len(items), namesInPrint)], show)
	list := names{First: all[:namesInCell], Rest: all[namesInCell:], More: number(len(items) - namesInCell), Href: href}
	if len(items) > len(all) {
		list.Beyond = number(len(items) - len(all))
	}
	return list
}

// phrase is a text followed by names. A sentence is several of them.
type phrase struct {
	Text  string
	Names names
}

// folded is a list whose First items are visible and whose Rest is shown on demand.
type folded[T any] struct {
	First, Rest  []T
	More, Beyond string
}

func fold[T any](items []T) folded[T] {
	first, kept := min(len(items), itemsInList), min(len(items), itemsInPage)
	f := folded[T]{First: items[:first], Rest: items[first:kept], More: number(len(items) - first)}
	if kept < len(items) {
		f.Beyond = number(len(items) - kept)
	}
	return f
}

// href returns the link to a user or thing. It uses names instead of indexes, so it also works in the next report.
func (d *Data) href(kind, name string, account int) string {
	href := "#" + url.QueryEscape(kind) + "=" + url.QueryEscape(name)
	if len(d.Accounts) > 1 {
		href += "&account=" + url.QueryEscape(d.Accounts[account])
	}
	return href
}

func (d *Data) thingName(i int) name {
	t := d.Things[i]
	whole := map[string]string{whocan.CopyTarget: "any subject in ", whocan.EveryStream: "every stream in ", whocan.EverySubject: "every subject in "}
	return name{Text: cmp.Or(t.Name, whole[t.Kind]+d.Accounts[t.Account]), Href: d.href(t.Kind, t.Name, t.Account)}
}

func (d *Data) groupName(g *Group) name { return d.membersName(g.Members) }

// membersName names some members of one group.
func (d *Data) membersName(members []*Member) name {
	g := members[0].group
	text, count := g.Name, g.Count
	if len(members) < len(g.Members) {
		text, count = nameOf(members)
	}
	n := name{Text: text, Href: d.href(choose(len(members), "user", "group"), members[0].Name, g.Account)}
	if count > 0 {
		n.Count = number(count)
	}
	return n
}

// who names users by their groups, the largest first.
func (d *Data) who(members []*Member) names {
	sets := collect(members, func(m *Member) *Group { return m.group })
	slices.SortStableFunc(sets, func(a, b []*Member) int { return len(b) - len(a) })
	return listOf(sets, "", func(set []*Member) name { return d.inAccount(d.membersName(set), set[0].group.Account) })
}

// inAccount adds the account to a name if there are several.
func (d *Data) inAccount(n name, account int) name {
	if len(d.Accounts) > 1 {
		n.Label = "in " + d.Accounts[account]
	}
	return n
}

func membersOf(groups []*Group) []*Member {
	return slices.Concat(slice.Map(groups, func(g *Group) []*Member { return g.Members })...)
}

func number(n int) string {
	text := strconv.Itoa(n)
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}

func count(n int, noun string) string { return number(n) + " " + choose(n, noun, noun+"s") }

func choose(n int, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}

// inflect replaces each [singular|plural] in text with the form that fits n. The text must come from this package, not from the input.
func inflect(n int, text string) string {
	before, rest, found := strings.Cut(text, "[")
	if !found {
		return text
	}
	forms, rest, _ := strings.Cut(rest, "]")
	one, many, _ := strings.Cut(forms, "|")
	return before + choose(n, one, many) + inflect(n, rest)
}

// sentence capitalizes a command-line message and adds a full stop.
func sentence(text string) string {
	if text == "" {
		return ""
	}
	if word, _, _ := strings.Cut(text, " "); word != "" && strings.Trim(word, "abcdefghijklmnopqrstuvwxyz") == "" {
		text = strings.ToUpper(text[:1]) + text[1:]
	}
	return strings.TrimSuffix(text, ".") + "."
}
