package whocan

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/audit/travel"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/input"
)

// Means is a set of ways to write or read a [Resource]. Reports store these numbers.
type Means uint8

// The means.
const (
	Direct    Means = 1 << iota // the user publishes, subscribes or reads, also through an import or a mapping
	Selected                    // the user pulls from a consumer whose filter is in no file
	Deletes                     // the user can remove messages, or the stream
	Changes                     // the user can change the stream's settings
	Copies                      // the server acts on the user's behalf
	Overhears                   // the user sees what others read
	Elsewhere                   // only if a server outside the files has JetStream
)

// Part is a pattern, followed by the patterns that are denied in it.
type Part []string

// Access is how a person reaches one Resource. Zero Means says that the access to EveryStream or EverySubject excludes this one.
type Access struct {
	Thing int // an index into Survey.Things
	Means Means
	Parts []Part // the subjects that Direct reaches; nil for all
}

// presence is one credential of a person, with its permissions in one account.
type presence struct {
	user *input.User
	view travel.View

	// For a long list of grants, see [Survey.divide]. naming is nil otherwise.
	general []subject.Grant
	naming  map[int][]subject.Grant // by thing
}

// manyGrants is the length from which a list is divided among the things, instead of being tried in full on each.
const manyGrants = 64

// divide finds the grants that can matter for each thing: those that name it, and those that apply to any stream or subject.
func (v *Survey) divide(in *presence) {
	a, configures := v.areas[in.view.Account], false
	in.naming = map[int][]subject.Grant{}
	for g := range in.view.May.Allows(subject.Dirs[:]...) {
		alone := presence{user: in.user, view: withGrants(in.view, g)}
		p := &wayFinder{View: alone.view, user: in.user}
		p.requests(viaConfig, "", jsmodel.Configures, "*")
		if p.ways != nil && !configures || v.isGeneral(a, alone, g) { // one grant to configure streams gives what all of them give
			in.general, configures = append(in.general, g), configures || p.ways != nil
			continue
		}
		for _, i := range sorted.Set(v.named(a, alone.view.May)) {
			in.naming[i] = append(in.naming[i], g)
		}
	}
}

// isGeneral reports whether g, the only grant of alone, reaches streams that it does not name, or all subjects.
func (v *Survey) isGeneral(a *area, alone presence, g subject.Grant) bool {
	if v.search.plain[a.id] && jsmodel.Root(g.Pattern) != subject.API { // see hasStreams
		return true
	}
	t, p := v.Things[a.streams].target, &wayFinder{View: alone.view, user: alone.user}
	p.overhears(t)
	p.changes(t)
	p.inOtherDomains(jsmodel.AnyEffect, "*")
	return p.ways != nil || len(v.search.overheard(alone.user, p.View, g)) > 0 || p.May.Admits(g) == ">" || len(apiReads(p.May, g, t.stream)) > 0
}

// withGrants returns a view that has the same denies, but only these allow entries.
func withGrants(view travel.View, grants ...subject.Grant) travel.View {
	view.May = &subject.Permissions{Pub: subject.List{Deny: view.May.Pub.Deny, AllowNone: true}, Sub: subject.List{Deny: view.May.Sub.Deny, AllowNone: true}}
	for _, g := range grants {
		list := view.May.List(g.Dir)
		list.Allow, list.AllowNone = append(list.Allow, g.Entry), false
	}
	return view
}

// presences has the presences of a person by the name of their stream, which is "" for the subjects of an account.
type presences map[string][]presence

// AccessOf returns what a person can write and read. Call FindThings first.
func (v *Survey) AccessOf(p *Person) (writes, reads []Access) {
	here, named, copies := presences{}, map[string][]int{}, map[string]bool{}
	for _, u := range p.InForce() {
		for _, in := range v.search.views(u) {
			at := presence{user: u, view: in}
			if in.Stream == "" && in.May.Len() >= manyGrants {
				v.divide(&at)
			}
			here[in.Stream], copies[in.Account] = append(here[in.Stream], at), copies[in.Account] || v.copiesAnywhere(at)
			for _, i := range v.candidates(at) {
				named[v.Things[i].area.id] = append(named[v.Things[i].area.id], i)
			}
		}
	}
	for _, id := range sorted.Set(sorted.Keys(copies), sorted.Keys(named)) {
		a, things := v.areas[id], slices.Compact(slices.Sorted(slices.Values(named[id])))
		if copies[id] {
			writes = append(writes, Access{Thing: a.copyTarget, Means: Copies})
		}
		writes, reads = append(writes, v.accessIn(a, "write", here, things)...), append(reads, v.accessIn(a, "read", here, things)...)
	}
	return writes, reads
}

// accessIn returns the access to the whole account, and to each named thing whose access differs from that.
func (v *Survey) accessIn(a *area, op string, here presences, named []int) []Access {
	v.search.op = op
	streams, subjects := v.accessTo(a.streams, here), v.accessTo(a.subjects, here)
	list := slices.DeleteFunc([]Access{streams, subjects}, func(all Access) bool { return all.Means == 0 })
	for _, i := range named {
		usual := streams
		if v.Things[i].Kind == Subject {
			usual = subjects
		}
		if got := v.accessTo(i, here); got.Means != usual.Means || got.Parts != nil || usual.Parts != nil && v.Things[i].Subjects == nil {
			list = append(list, got)
		}
	}
	return list
}

// candidates returns the things whose access may differ from the access to the whole account.
func (v *Survey) candidates(in presence) (found []int) {
	a, may := v.areas[in.view.Account], in.view.May
	if i, ok := a.byStream[in.view.Stream]; ok {
		return []int{i}
	}
	v.search.op = "read"
	if len(a.near) > 0 && v.accessTo(a.streams, presences{"": {in}}).Means != 0 {
		found = slices.Clone(a.near)
	}
	for g := range may.Allows(subject.Sub) {
		for _, box := range v.search.overheard(in.user, in.view, g) {
			found = append(found, v.arrivingAt(box)...)
		}
		for at, delivered := range v.search.deliveries {
			if at.Account == a.id && subject.AnyOverlap(delivered, []subject.Pattern{g.Wide()}) {
				found = append(found, a.near...)
				break
			}
		}
	}
	return append(found, v.named(a, may)...)
}

// arrivingAt returns the things that may arrive in an inbox.
func (v *Survey) arrivingAt(box *inbox) []int {
	if found, known := v.arriving[box]; known {
		return found
	}
	var found []int
	seen := map[*area]bool{}
	for _, u := range box.users {
		for _, in := range v.search.views(u) {
			a := v.areas[in.Account]
			if a == nil || in.Stream != "" {
				continue
			}
			found = append(found, v.named(a, in.May)...)
			if !seen[a] {
				seen[a] = true
				found = slices.Concat(found, a.near, sorted.Values(a.byStream))
			}
		}
	}
	v.arriving[box] = sorted.Set(found)
	return v.arriving[box]
}

// named returns the things that some entry names.
func (v *Survey) named(a *area, may *subject.Permissions) (found []int) {
	for g := range may.Written() {
		p := g.Pattern
		if !g.Deny {
			p = may.Admits(g)
		}
		if p != ">" && (!g.Deny || unlimited(may, g.Dir)) {
			found = append(found, a.bySubject.Overlapping(p)...)
		}
		for token := range strings.SplitSeq(string(p), ".") {
			if i, ok := a.byStream[token]; ok {
				found = append(append(found, i), v.Things[i].origins...)
			}
		}
	}
	for g := range may.Allows(subject.Pub) {
		api := jsmodel.Root(g.Pattern)
		if keys, ok := subject.Intersect(g.Pattern, subject.Pattern(api+"$KV.>")); ok && api != subject.API {
			found = append(found, a.bySubject.Overlapping(keys[len(api):])...)
		}
		for _, read := range apiReads(may, g, unnamedStream) {
			found = append(found, a.near...)
			if read.Filter != ">" {
				found = slices.Concat(found, a.bySubject.Overlapping(subject.Widen(read.Filter)), a.withoutSubjects)
			}
		}
	}
	return found
}

// accessTo summarizes the ways in which the logins reach thing i.
func (v *Survey) accessTo(i int, here presences) Access {
	x, t, got, whole := v.search, v.Things[i], Access{Thing: i}, false
	x.target, x.Account = t.target, t.area.id
	asking := here[""]
	if t.target.mapped {
		asking = slices.Concat(asking, here[t.target.stream])
	}
	for _, in := range asking {
		if in.naming != nil && t.Name != "" && in.view.Account == t.area.id {
			in.view = withGrants(in.view, slices.Concat(in.general, in.naming[i])...)
		}
		ways := x.waysOf(in.user, []travel.View{in.view})
		for _, w := range ways { // the strongest first
			parts := partsOf(w.Only)
			if t.Name == "" && parts != nil && parts[0][0] != ">" { // this way covers only part of the account
				continue
			}
			means := meansOf(w, got.Means)
			if got.Means |= means; means == Direct {
				got.Parts, whole = append(got.Parts, parts...), whole || parts == nil
			}
		}
		if x.writes() && t.target.stream != "" && len(ways) > 0 && ways[0].Kind != viaServer && in.view.Stream == "" && in.view.Account == t.area.id {
			got.Means |= in.manages(t.target)
		}
	}
	if got.Parts = widestParts(got.Parts); whole || coversAll(got.Parts, t.target.parts) {
		got.Means, got.Parts = got.Means&(Direct|Deletes|Changes), nil
	}
	return got
}

func meansOf(w Way, soFar Means) Means {
	switch w.Kind {
	case viaServer:
		return Elsewhere
	case viaInbox, viaPassing:
		return Overhears
	case viaConsumer: // every reader also acknowledges, so this adds nothing
		if soFar&(Direct|Selected) != 0 {
			return 0
		}
	case viaGrant, viaImport, viaMapping, viaLeaf, viaSubscription:
		if w.How == howChanges { // see manages
			return 0
		} else if w.Only == onlySelected {
			return Selected
		}
		return Direct
	}
	return Copies
}

func (in presence) manages(t *target) (means Means) {
	for g := range in.view.May.Allows(subject.Pub) {
		for _, u := range jsmodel.Uses(in.view.May, g, jsmodel.Query{Effects: jsmodel.Deletes, Stream: t.stream}) {
			if u.Does(jsmodel.Configures) {
				means |= Changes
			} else {
				means |= Deletes
			}
		}
	}
	return means
}

// copiesAnywhere reports whether the user can have stored messages sent to a subject of its choice.
func (v *Survey) copiesAnywhere(p presence) bool {
	in, stored := p.view, []string{contract.DeputyStored, contract.DeputyPayload, contract.DeputySnapshot, contract.DeputyConfig}
	if in.Path() != nil || !v.search.hasStreams(p.user, in) {
		return false
	}
	for g := range in.May.Allows(subject.Pub) {
		for _, power := range new(deputy.Stores).Requests(in.May, g, "") {
			if slices.Contains(stored, power.Class) {
				return true
			}
		}
	}
	return false
}

// partsOf parses Way.Only. The text is unambiguous because subjects contain no spaces.
func partsOf(only string) (parts []Part) {
	if only == "" || only == onlySelected {
		return nil
	}
	reached, denied, limited := strings.Cut(only, onlyWithout)
	for p := range strings.SplitSeq(reached, ", ") {
		part := Part{p}
		for deny := range strings.SplitSeq(denied, ", ") {
			if limited && subject.Overlaps(subject.Pattern(p), subject.Pattern(deny)) {
				part = append(part, deny)
			}
		}
		parts = append(parts, part)
	}
	return parts
}

// widestParts sorts parts, and drops those that another one includes.
func widestParts(parts []Part) (widest []Part) {
	slices.SortFunc(parts, slices.Compare)
	parts = slices.CompactFunc(parts, slices.Equal)
	var whole subject.Table[Part]
	for _, p := range parts {
		if len(p) == 1 && len(parts) > 1 {
			whole.Add(p, subject.Pattern(p[0]))
		}
	}
	for _, p := range parts {
		if !slices.ContainsFunc(whole.Covering(subject.Pattern(p[0])), func(other Part) bool { return !slices.Equal(other, p) }) {
			widest = append(widest, p)
		}
	}
	return widest
}

func coversAll(parts []Part, all []subject.Pattern) bool {
	var reached []subject.Pattern
	for _, p := range parts {
		if len(p) == 1 {
			reached = append(reached, subject.Pattern(p[0]))
		}
	}
	return !slices.ContainsFunc(all, func(p subject.Pattern) bool { return !subject.CoveredBy(p, reached) })
}
