package report

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/tool/whocan"
)

// itself holds the whocan.Means bits for direct access, in which the user itself sends or receives the messages.
const itself = whocan.Direct | whocan.Selected

// thingID identifies a Resource (a "thing") by name, so that it can be found in another report too.
type thingID struct{ account, kind, name string }

func (d *Data) idOf(thing int) thingID {
	t := d.Things[thing]
	return thingID{d.Accounts[t.Account], t.Kind, t.Name}
}

// every returns the id of the account-wide row that includes the thing.
func (id thingID) every() thingID {
	switch {
	case id.name == "":
		return id
	case id.kind == whocan.Subject:
		return thingID{id.account, whocan.EverySubject, ""}
	}
	return thingID{id.account, whocan.EveryStream, ""}
}

// reach maps each resource to the Line that says how one group writes it, or reads it.
type reach map[thingID]*Line

func (d *Data) reachOf(lines []*Line) reach {
	r := reach{}
	for _, l := range lines {
		r[d.idOf(l.Thing)] = l
	}
	return r
}

// of returns the line for a thing, falling back to the line for its whole account.
func (r reach) of(id thingID) *Line {
	if l := r[id]; l != nil {
		return l
	}
	if l := r[id.every()]; l != nil {
		return &Line{Means: l.Means}
	}
	return &Line{}
}

// to is like [reach.of], but a stream with unknown subjects also gets the Parts of the account-wide line, whose denies may apply to it.
func (r reach) to(id thingID, t *Resource) *Line {
	l := r.of(id)
	if r[id] == nil && t.Subjects == nil {
		l.Parts = r.of(id.every()).Parts
	}
	return l
}

// label decides which lines the tables show, and what they say beside them.
func (r *Report) label() {
	for _, dir := range []direction{writing, reading} {
		shown, reached := map[thingID]bool{}, map[thingID]int{}
		for _, g := range r.Groups {
			lines := g.lines()[dir]
			r.labelLines(g, lines)
			all := r.reachOf(lines)
			for id, l := range all {
				shown[id] = shown[id] || !l.Hidden
				if l.Means == 0 {
					reached[id]--
				} else if id.name == "" || all[id.every()] == nil {
					reached[id]++
				}
			}
		}
		for i, t := range r.Things {
			id := r.idOf(i)
			*[]*string{&t.WriteNote, &t.ReadNote}[dir] = r.note(t, dir, shown[id], reached[id]+reached[id.every()] > 0)
		}
	}
}

func (d *Data) labelLines(g *Group, lines []*Line) {
	all, excepted := d.reachOf(lines), map[thingID]bool{}
	for id, l := range all {
		usual := all.of(id.every()).Means
		whole := l.Means&whocan.Direct != 0 && l.Parts == nil
		if usual&whocan.Direct != 0 && !whole || usual&^l.Means&(whocan.Deletes|whocan.Changes) != 0 || l.Means == 0 {
			excepted[id.every()] = true
		}
	}
	for id, l := range all {
		means := l.Means
		if id.name != "" {
			usual := all.of(id.every()).Means
			l.Hidden = means&^usual == 0
			if !l.Hidden {
				means &^= usual &^ itself
			}
		}
		l.Label = labelOf(means, l.Parts, id.name == "", excepted[id])
		l.Hidden = l.Hidden || g.Everything && id.account == d.Accounts[g.Account] || id.kind == whocan.EverySubject && l.Means&whocan.Direct == 0
	}
}

func labelOf(means whocan.Means, parts []whocan.Part, wide, excepted bool) string {
	var words []string
	add := func(holds bool, word string) {
		if holds {
			words = append(words, word)
		}
	}
	shared := func(p whocan.Part) bool { return !strings.Contains(p[0], "{") }
	own := parts != nil && means&whocan.Selected == 0 && !slices.ContainsFunc(parts, shared)
	add(own, "own part")
	add(!own && !wide && parts != nil, "part")
	add(means&whocan.Selected != 0, "by a consumer")
	add(means&whocan.Direct != 0 && parts == nil && means&(whocan.Deletes|whocan.Changes) != 0, "can write")
	add(means&whocan.Deletes != 0, "can delete")
	add(means&whocan.Changes != 0, "can change")
	add(means&whocan.Copies != 0, "copies")
	add(means&whocan.Overhears != 0, "overhears")
	add(means&whocan.Elsewhere != 0, "if another server has it")
	add(excepted, "with exceptions")
	return strings.Join(words, " · ")
}

// note returns the text that a cell shows after its list of users, or instead of that list.
func (d *Data) note(t *Resource, dir direction, shown, reached bool) string {
	system := func(prefix string) bool { return t.Kind == whocan.Subject && strings.HasPrefix(t.Name, prefix) }
	switch {
	case t.Kind == whocan.CopyTarget && dir == reading:
		return "copies of what they read, made by the server"
	case t.Name == "":
		return ""
	case t.Subjects == nil && dir == writing:
		return "not known: no file says what it keeps"
	case system("$SYS.>"), system("$SYS.") && system("$SYS.REQ.") == (dir == reading):
		return "the server"
	case shown:
		return ""
	case d.Unsure || t.Subjects == nil: // a subscriber may see the messages that the stream stores
		return "not known"
	case reached:
		return "only users in the first rows"
	}
	return "no user in these files"
}

// legend explains the marks that occur in the tables.
func (d *Data) legend() string {
	occurs := map[string]bool{}
	for _, g := range d.Groups {
		occurs["(2)"] = occurs["(2)"] || g.Count > 0
		for _, l := range slices.Concat(g.Writes, g.Reads) {
			if l.Hidden {
				continue
			}
			occurs["any subject"] = occurs["any subject"] || d.Things[l.Thing].Kind == whocan.CopyTarget
			for word := range strings.SplitSeq(l.Label, " · ") {
				occurs[word] = true
			}
		}
	}
	meanings := slice.Filter([][2]string{
		{"(2)", "two users with the same rights"},
		{"part", "the name before it reaches only some of the subjects"},
		{"own part", "the name before it reaches only subjects with its own name or tag"},
		{"by a consumer", "gets what an existing consumer selects"},
		{"overhears", "listens to the answers that other readers get"},
		{"copies", "the server does it for the user (dashed line)"},
		{"any subject", "these users can have the server deliver what they may read to any subject of the account (dashed line)"},
	}, func(m [2]string) bool { return occurs[m[0]] })
	return strings.Join(slice.Map(meanings, func(m [2]string) string { return "“" + m[0] + "”: " + m[1] + "." }), " ")
}
