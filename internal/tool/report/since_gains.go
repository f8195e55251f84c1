package report

import (
	"maps"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/tool/diff"
	"github.com/cotalctl/cotalctl/internal/tool/whocan"
)

// version is a user in one of the two reports.
type version struct {
	*Data
	*Member
}

// gains lists what b can do and a cannot. If no row of the page shows a gain, it is described by its NATS subjects.
func (c *comparison) gains(a, b version, m *Member, prefix string) (list []change) {
	for dir := range b.group.lines() {
		found := c.gainedLines(a, b, direction(dir))
		for _, verb := range slices.Sorted(maps.Keys(found)) {
			list = append(list, change{m, prefix + verb + " ", found[verb]})
		}
	}
	had, has := editRights(a.group.Rights, a.expand), editRights(b.group.Rights, b.expand)
	if responds := func(r Rights) bool { return r.Responses }; slices.ContainsFunc(has, responds) && !slices.ContainsFunc(had, responds) {
		list = append(list, change{member: m, says: prefix + "answer requests on any subject"})
	}
	if list != nil || keyOf(had) == keyOf(has) {
		return list
	}
	gained, err := diff.Subjects(slice.Map(had, Rights.permissions), slice.Map(has, Rights.permissions))
	if err != nil {
		return []change{{member: m, says: "[has|have] other rights, which are too complex to compare"}}
	}
	for _, same := range collect(gained, func(g diff.Change) string { return g.Dir }) {
		verb := map[string]string{"pub": "send to ", "sub": "listen to "}[same[0].Dir]
		list = append(list, change{m, prefix + verb, slice.Map(same, b.subjectName)})
	}
	return list
}

// subjectName puts placeholders back for the user's own names in a subject, so that one sentence can cover a whole group.
func (v version) subjectName(g diff.Change) name {
	var own ownNames
	for _, slot := range slices.Sorted(maps.Keys(v.Own)) {
		own = append(own, ownName{slot, v.Own[slot]})
	}
	n := name{Text: own.mask(string(g.Pattern))}
	if len(g.Except) > 0 || g.Queue != "" {
		n.Label = "part"
	}
	return n
}

// gainedLines returns the resources to which b has more access than a, keyed by the verb that describes the gain.
func (c *comparison) gainedLines(a, b version, dir direction) map[string][]name {
	had, has := a.reachOf(a.group.lines()[dir]), b.reachOf(b.group.lines()[dir])
	var things []int
	for _, r := range []reach{had, has} {
		for id := range r {
			if i, ok := c.things[b.Data][id]; ok && id.kind != whocan.CopyTarget {
				things = append(things, i)
			}
		}
	}
	slices.Sort(things)
	found := map[string][]name{}
	for _, i := range slices.Compact(things) {
		id, n := b.idOf(i), name{Text: b.thingName(i).Text}
		if at, ok := c.things[c.now][id]; ok {
			n = c.now.thingName(at)
		}
		gained := c.gainedMeans(a, b, had, has, id)
		if gained != 0 && b.Data == c.now {
			has.of(id).New = true
		}
		for _, verb := range verbsOf(gained, dir, had.of(id).Means&itself != 0, b.Data == c.now) {
			found[verb] = append(found[verb], n)
		}
	}
	return found
}

func (c *comparison) gainedMeans(a, b version, had, has reach, id thingID) whocan.Means {
	t := b.Things[c.things[b.Data][id]]
	was, is := had.to(id, t), has.to(id, t)
	gained := is.Means &^ was.Means &^ whocan.Direct
	if id.name != "" { // a gain for the whole account is reported in that row
		gained &^= has.of(id.every()).Means &^ had.of(id.every()).Means
	}
	if was.Means&whocan.Direct != 0 && was.Parts == nil || id.kind == whocan.Subject || id.kind == whocan.EverySubject {
		gained &= whocan.Deletes | whocan.Changes
	}
	at, existed := c.things[a.Data][id]
	if is.Means&whocan.Direct == 0 || was.Means&whocan.Direct != 0 && was.Parts == nil {
		return gained
	}
	if existed && (a.Things[at].Subjects == nil) != (t.Subjects == nil) { // only one report knows the stream's subjects
		return gained
	}
	before, after := a.sets(was, t), b.sets(is, t)
	if !existed && t.Subjects != nil { // the old report may have had the same subjects in other rows
		for other, l := range had {
			if row := a.Things[l.Thing]; other.account == id.account && row.Subjects != nil && (id.kind == whocan.Subject || row.Kind == whocan.Subject) {
				before = append(before, a.sets(l, row)...)
			}
		}
	}
	if keyOf(before) != keyOf(after) {
		if more, err := diff.Subjects(slice.Map(before, Rights.permissions), slice.Map(after, Rights.permissions)); err != nil || len(more) > 0 {
			gained |= whocan.Direct
		}
	}
	return gained
}

// sets writes the subjects that a line reaches as permissions, so that package diff can compare them.
func (v version) sets(l *Line, t *Resource) []Rights {
	switch {
	case l.Means&whocan.Direct == 0:
		return nil
	case l.Parts != nil:
		return slice.Map(editParts(l.Parts, v.expand), func(p whocan.Part) Rights { return Rights{Pub: p[:1], PubDeny: p[1:]} })
	case t.Subjects == nil:
		return []Rights{{Pub: []string{">"}}}
	}
	return []Rights{{Pub: t.Subjects}}
}

// verbsOf returns the verbs, such as "indirectly write", for the bits in means. partly is true if the other report has some access too.
func verbsOf(means whocan.Means, dir direction, partly, gain bool) (verbs []string) {
	verb := []string{"write", "read"}[dir]
	switch {
	case means&itself != 0 && partly && gain:
		verbs = []string{verb + " more of"}
	case means&itself != 0 && partly:
		verbs = []string{verb + " a part of"}
	case means&itself != 0:
		verbs = []string{verb}
	case means&(whocan.Copies|whocan.Overhears) != 0:
		verbs = []string{"indirectly " + verb}
	}
	if means&whocan.Deletes != 0 {
		verbs = append(verbs, "delete from")
	}
	if means&whocan.Changes != 0 {
		verbs = append(verbs, "change")
	}
	return verbs
}
