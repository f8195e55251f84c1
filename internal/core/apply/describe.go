package apply

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

const (
	changed  = "~" // a mark of the text alone; JSON has the removed and the added line
	indent   = "    "
	harmful  = " [needs --force]"
	mostName = 20 // names in one line
)

// Description is a change as the plan, diff and the log show it.
type Description []*Group

// Group has the items of one profile with its users, of one store with its consumers, of one account or of the policy.
type Group struct {
	Kind, Name string
	Items      []Item
	Remark     string // follows the heading
}

// Describe groups items.
func Describe(items []Item) (d Description) {
	groups := map[[2]string]*Group{}
	for _, item := range items {
		kind, name := item.Owner()
		g := groups[[2]string{kind, name}]
		if g == nil {
			g = &Group{Kind: kind, Name: name}
			groups[[2]string{kind, name}] = g
			d = append(d, g)
		}
		g.Items = append(g.Items, item)
	}
	slices.SortFunc(d, func(a, b *Group) int {
		return cmp.Or(rankOf(a.Kind)-rankOf(b.Kind), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
	})
	return d
}

func rankOf(kind string) int { return slices.Index(kinds, kind) }

// Owner returns the kind and the name of the item's group. Secrets, and users without a profile, are in groups without a name.
func (i Item) Owner() (kind, name string) {
	switch i.Kind {
	case KindConsumer:
		stream, _, _ := strings.Cut(i.Name, "/")
		return StoreName(stream)
	case KindUser:
		if profile, _, listed := strings.Cut(i.Name, "."); listed && !i.Stranger {
			return KindProfile, profile
		}
		return KindUser, ""
	case KindSecret:
		return KindSecret, ""
	}
	return i.Kind, i.Name
}

// StoreName returns the kind and the name by which a policy refers to a JetStream stream.
func StoreName(stream string) (kind, name string) {
	if name, ok := strings.CutPrefix(stream, "KV_"); ok {
		return KindBucket, name
	}
	if name, ok := strings.CutPrefix(stream, "OBJ_"); ok {
		return KindObjects, name
	}
	return KindStream, stream
}

// Lines returns the description as text for [Write].
func (d Description) Lines() (lines []string) {
	for _, g := range d {
		mark := g.mark()
		if mark == Look || g.Name == "" {
			lines = append(lines, slice.Map(folded(g.Items), Item.String)...)
			continue
		}
		lines = append(lines, mark+" "+g.Kind+" "+g.Name+g.Remark)
		for _, item := range folded(paired(g.Items)) {
			switch {
			case item.Kind != g.Kind:
				lines = append(lines, indent+item.String())
			case item.Text != "":
				lines = append(lines, indent+item.mark()+" "+item.words())
			}
		}
	}
	return lines
}

// mark is Look for a group in which nothing changes.
func (g *Group) mark() string {
	mark := Look
	for _, item := range g.Items {
		switch {
		case item.AboutStore() && item.Key == KeyLeaves:
			return Remove
		case item.Kind == g.Kind && item.whole():
			return item.Mark
		case item.Work() && item.Effect != Refused, item.Key != "":
			mark = changed
		}
	}
	return mark
}

// whole reports whether the item adds or removes all of what it names.
func (i Item) whole() bool {
	return i.Mark != Look && i.Text == "" || i.Mark == Remove && i.Key == "" && (i.Kind != KindUser || i.Text == Revoked)
}

func (i Item) mark() string {
	if i.Mark == Look && i.Key != "" {
		return changed
	}
	return i.Mark
}

// String returns the item as a line that can stand alone.
func (i Item) String() string {
	line := i.mark() + " " + i.Kind + " " + i.Name
	if i.Name == AllStores {
		line = i.mark() + " " + i.Name
	}
	if i.Text == "" {
		return line
	}
	return line + ": " + i.words()
}

// glosses explain the lines that give more than they seem to.
var glosses = map[string]string{
	"admin true": " (everything in its account)",
	"manage all": " (can read and delete every message of its account)",
}

func (i Item) words() string {
	text := cmp.Or(i.Measured, i.Text)
	if i.Set != "" {
		text += " (set " + i.Set + ")"
	}
	switch {
	case i.Key == "deny" && i.Mark == Remove && !i.Part:
		text += " (no longer forbidden)"
	case i.Key == keyAnswers && i.Mark == Add:
		text += " (so that it can reply to a profile that requests it)"
	case i.Key != "" && i.Mark == Add:
		text += glosses[i.Text]
	case i.NeedsForce():
		text += harmful
	}
	return text
}

// single reports whether the item's key has one value, so that a new one replaces the old.
func (i Item) single() bool {
	switch i.Kind {
	case KindProfile, KindPolicy:
		return slices.Contains([]string{"account", "expires", "inbox", "max_payload", "max_subscriptions", "params", contract.KeyEnvironment}, i.Key)
	case KindUser:
		return false
	}
	return i.Key != "" && i.Key != "subjects" && i.Key != "sources"
}

// paired joins the old and the new value of each setting, and sorts a group: its lines by key, then the consequences, then its members.
func paired(items []Item) (out []Item) {
	values := slice.Group(slice.Filter(items, Item.single), func(i Item) [2]string { return [2]string{i.Mark, i.Key} })
	for _, item := range items {
		old, next := values[[2]string{Remove, item.Key}], values[[2]string{Add, item.Key}]
		switch {
		case !item.single() || len(old) != 1 || len(next) != 1:
			out = append(out, item)
		case item.Mark == Remove:
			item.Mark = Look
			item.Text += " →" + strings.TrimPrefix(next[0].Text, item.Key)
			out = append(out, item)
		}
	}
	place := func(i Item) string {
		switch {
		case i.Kind == KindUser || i.Kind == KindConsumer:
			return "3"
		case i.Key == keyRenamed:
			return "0"
		case i.Key != "":
			return "1" + i.Key
		}
		return "2"
	}
	slices.SortStableFunc(out, func(a, b Item) int { return cmp.Compare(place(a), place(b)) })
	return out
}

// folded merges the items of users and Secrets that differ only in the name.
func folded(items []Item) (out []Item) {
	names := map[Item][]string{}
	for _, item := range items {
		if name := item.Name; item.Kind == KindUser || item.Kind == KindSecret {
			item.Name = ""
			names[item] = append(names[item], name)
		}
		if len(names[item]) <= 1 {
			out = append(out, item)
		}
	}
	for i, item := range out {
		if len(names[item]) > 0 {
			out[i].Name = textfmt.Some(names[item], mostName)
		}
		if len(names[item]) > 1 {
			out[i].Kind += "s"
		}
	}
	return out
}

// The lines at the top level of a policy are counted as these.
const (
	countedSetting = "policy setting"
	countedExport  = "export"
)

var counted = slices.Concat([]string{countedSetting, countedExport}, kinds)

// Totals counts what is added, changed and removed. It returns no line if that is nothing.
func (d Description) Totals() []string {
	marks := map[[2]string]string{} // by kind and name
	harms := 0
	for _, g := range d {
		for _, item := range g.Items {
			key := [2]string{item.Kind, item.Name}
			switch {
			case item.whole():
				marks[key] = item.Mark
			case item.AboutStore() && item.Key == KeyLeaves:
				marks[key] = Remove
			case item.OfGrants, item.Effect == Revokes, item.Effect == Refused: // these are consequences
			case item.Kind == KindPolicy && item.Key == "exports":
				marks[[2]string{countedExport, item.Text}] = item.Mark
			case item.Kind == KindPolicy && item.Key != "":
				marks[[2]string{countedSetting, item.Key}] = changed
			case item.Kind == KindPolicy: // only records or apply's own login change
			case item.Work():
				marks[key] = cmp.Or(marks[key], changed)
			}
			if item.NeedsForce() {
				harms++
			}
		}
	}
	counts := map[string]map[int]int{Add: {}, changed: {}, Remove: {}}
	for key, mark := range marks {
		counts[mark][slices.Index(counted, key[0])]++
	}
	var parts []string
	for _, verb := range [][2]string{{Add, "adds "}, {changed, "changes "}, {Remove, "removes "}} {
		of := counts[verb[0]]
		if things := slice.Map(slices.Sorted(maps.Keys(of)), func(kind int) string { return textfmt.Count(of[kind], counted[kind]) }); len(things) > 0 {
			parts = append(parts, verb[1]+strings.Join(things, ", "))
		}
	}
	if harms > 0 {
		parts = append(parts, "--force is needed for "+textfmt.Count(harms, "harm"))
	}
	if parts == nil {
		return nil
	}
	return []string{"In all: " + strings.Join(parts, "; ") + "."}
}

var markStyles = map[string]textfmt.Style{Add: textfmt.Good, Remove: textfmt.Bad, changed: textfmt.Bold, Look: textfmt.Mind}

// Write prints lines, with the marks in color. It wraps between words, below the text of a marked line. A line that is indented and has no
// mark is for pasting, and stays whole.
func Write(s textfmt.Screen, lines ...string) {
	for _, line := range lines {
		line = textfmt.Escape(problem.Redact(line))
		text := strings.TrimLeft(line, " ")
		margin := line[:len(line)-len(text)]
		first := margin
		mark, rest, _ := strings.Cut(text, " ")
		switch style, marked := markStyles[mark]; {
		case marked:
			first += s.Paint(style, mark) + " "
			margin += "  "
			text = rest
		case margin != "" || text == "":
			fmt.Fprintln(s, line)
			continue
		}
		for _, part := range textfmt.Wrap(text, s.Width-len(margin)) {
			if strings.HasSuffix(text, harmful) {
				part = s.Paint(textfmt.Bad, part)
			}
			fmt.Fprintln(s, first+part)
			first = margin
		}
	}
}
