package whocan

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// The kinds of [Resource]. For each of the first three kinds, every account has one Resource without a name.
const (
	CopyTarget   = "copies"   // any subject, as the destination of stored messages
	EveryStream  = "streams"  // each stream, bucket and object store for which a person has no Access of its own
	EverySubject = "subjects" // each subject for which a person has no Access of its own
	Stream       = "stream"
	Bucket       = "bucket"
	ObjectStore  = "object store"
	Subject      = "subject"
)

// Resource is something in one account that can be written and read.
type Resource struct {
	Account, Kind, Name string
	Subjects            []subject.Pattern // nil if no file gives the stream's subjects

	target  *target
	copies  []*target // declared streams that hold some of its messages
	origins []int     // the things whose messages this stream copies
}

// area indexes the things of one account. Numbers are positions in Survey.Things.
type area struct {
	id                             string
	copyTarget, streams, subjects  int
	byStream                       map[string]int
	bySubject                      subject.Index
	withoutSubjects, copied, named []int
	patterns                       map[string]bool // the subjects that grants name
}

// unnamedStream is a name that no entry has, so only wildcards reach it.
const unnamedStream = "\x00"

// FindThings lists the declared stores, the stores that entries name, and the subjects that no store captures. general must replace the
// person's own names in a subject with wildcards.
func (v *Survey) FindThings(general func(*Person, subject.Pattern) subject.Pattern) {
	declared := v.addDeclared()
	for _, p := range v.People {
		for _, u := range p.InForce() {
			for _, in := range views(u, v.search.links) {
				a, streams := v.area(in.account), v.search.hasStreams(u, in)
				for g := range in.may.Written() {
					if name := v.streamOf(g); name != "" && streams && !declared[name] {
						v.addStream(a, name, nil, nil)
					}
					if _, ok := in.may.Reaches(g, g.Pattern); ok && !g.Deny && isApplication(g.Pattern) {
						a.patterns[string(general(p, g.Pattern))] = true
					}
				}
			}
		}
	}
	for _, a := range sorted.Values(v.areas) {
		v.linkMirrors(a)
		v.addSubjects(a)
	}
}

func (v *Survey) area(id string) *area {
	if v.areas[id] == nil {
		a, all := &area{id: id, byStream: map[string]int{}, patterns: map[string]bool{}}, []subject.Pattern{">"}
		a.copyTarget = v.add(a, &Resource{Kind: CopyTarget})
		a.streams = v.add(a, &Resource{Kind: EveryStream, target: &target{stream: unnamedStream, parts: all, whole: true}})
		a.subjects = v.add(a, &Resource{Kind: EverySubject, target: &target{parts: all, captures: true}})
		v.areas[id] = a
	}
	return v.areas[id]
}

func (v *Survey) add(a *area, t *Resource) int {
	t.Account = cmp.Or(v.search.names[a.id], a.id)
	for _, p := range t.Subjects {
		a.bySubject.Add(p, len(v.Things))
	}
	v.Things = append(v.Things, t)
	return len(v.Things) - 1
}

// addDeclared adds each store of the contract to the accounts that may have it, and returns the set of stream names.
func (v *Survey) addDeclared() map[string]bool {
	x, declared, captures := v.search, map[string]bool{}, map[*contract.Resource][]subject.Pattern{}
	for _, store := range x.given.Stores.All {
		declared[store.Stream], captures[store.Resource] = true, store.Captures
	}
	homes := map[string][]string{}
	for _, store := range x.given.Stores.All {
		var stored []subject.Pattern
		for _, origin := range x.given.Contract.Origins(store.Resource) {
			stored = append(stored, captures[origin]...)
		}
		if homes[store.Account] == nil {
			homes[store.Account] = x.homes(store)
		}
		for _, id := range homes[store.Account] {
			v.addStream(v.area(id), store.Stream, store, stored)
		}
	}
	return declared
}

// homes returns the accounts that may have a store, or the contract's name for its account if none was read.
func (x *search) homes(store *deputy.Store) []string {
	ids := slices.DeleteFunc(sorted.Keys(x.names), func(id string) bool {
		return !x.holds(&target{store: store}, id) || x.plain[id] && x.roles[id] == ""
	})
	if len(ids) == 0 {
		return []string{store.Account}
	}
	return ids
}

func (v *Survey) addStream(a *area, stream string, store *deputy.Store, stored []subject.Pattern) {
	if _, ok := a.byStream[stream]; ok {
		return
	}
	kind, name := kindOf(stream)
	if prefix := kinds[kind].subjects; prefix != "" {
		stored = []subject.Pattern{subject.Pattern(prefix + name + ".>")}
	}
	t := &target{stream: stream, store: store, parts: stored, whole: true, captures: len(stored) > 0}
	i := v.add(a, &Resource{Kind: kinds[kind].words, Name: name, Subjects: stored, target: t})
	a.byStream[stream], a.named = i, append(a.named, i)
	if !t.captures {
		t.parts, a.withoutSubjects = []subject.Pattern{">"}, append(a.withoutSubjects, i)
	}
}

// linkMirrors records for each declared stream which other streams copy it.
func (v *Survey) linkMirrors(a *area) {
	byResource := map[*contract.Resource]int{}
	stores := slices.DeleteFunc(slices.Clone(a.named), func(i int) bool { return v.Things[i].target.store == nil })
	for _, i := range stores {
		byResource[v.Things[i].target.store.Resource] = i
	}
	for _, i := range stores {
		for _, r := range v.search.given.Contract.Origins(v.Things[i].target.store.Resource)[1:] {
			if origin, ok := byResource[r]; ok {
				v.linkCopy(a, origin, v.Things[i], v.Things[origin].target.parts)
			}
		}
	}
}

func (v *Survey) linkCopy(a *area, origin int, in *Resource, parts []subject.Pattern) {
	t := v.Things[origin]
	if t.copies == nil {
		a.copied = append(a.copied, origin)
	}
	t.copies = append(t.copies, &target{stream: in.target.stream, store: in.target.store, parts: parts})
	in.origins = append(in.origins, origin)
}

// addSubjects adds the subjects that grants name, except those that a store captures or a wider subject covers.
func (v *Survey) addSubjects(a *area) {
	names := sorted.Keys(a.patterns)
	var parents subject.Index
	for i, name := range names {
		if !strings.HasPrefix(name, "*") { // "*.>" would hide every other row
			parents.Add(subject.Pattern(name), i)
		}
	}
	for i, name := range names {
		p := subject.Pattern(name)
		if slices.ContainsFunc(parents.Overlapping(p), func(j int) bool { return i != j && subject.Covers(subject.Pattern(names[j]), p) }) {
			continue
		}
		stores := slices.DeleteFunc(a.bySubject.Overlapping(p), func(j int) bool { return v.Things[j].Kind == Subject })
		if slices.ContainsFunc(stores, func(j int) bool { return subject.CoveredBy(p, v.Things[j].Subjects) }) {
			continue
		}
		parts := []subject.Pattern{p}
		added := v.add(a, &Resource{Kind: Subject, Name: name, Subjects: parts, target: &target{parts: parts, captures: true}})
		for _, j := range stores {
			if store := v.Things[j]; store.target.store != nil {
				v.linkCopy(a, added, store, within(store.Subjects, p))
			}
		}
	}
}

// isApplication reports whether p is an application subject, as opposed to an inbox or a request to the server.
func isApplication(p subject.Pattern) bool {
	first, _, _ := strings.Cut(string(p), ".")
	return !strings.HasPrefix(first, subject.Inbox) && first != ">" && first != "$JS" && first != "_R_" && p != "$SYS.REQ.USER.INFO"
}

// indexVerbs indexes the API requests that name a stream, without the API prefix. The final ">" marks the position of the name.
func (v *Survey) indexVerbs() {
	for _, verb := range contract.APIVerbs() {
		if !verb.Account {
			form := subject.Pattern(verb.API + ".>")
			v.verbs.Add(form, len(v.forms))
			v.forms = append(v.forms, form)
		}
	}
}

// streamOf returns the stream that an entry names, or "".
func (v *Survey) streamOf(g subject.Grant) string {
	rest, request := strings.CutPrefix(string(g.Pattern), apiOf(g))
	tokens := strings.Split(rest, ".")
	for _, kind := range []string{"kv", "object"} {
		if strings.HasPrefix(rest, kinds[kind].subjects) && len(tokens) > 2 && subject.IsToken(tokens[1]) {
			return kinds[kind].stream + tokens[1]
		}
	}
	if !request || g.Dir != subject.Pub {
		return ""
	}
	for _, i := range v.verbs.Overlapping(subject.Pattern(rest)) {
		if at := v.forms[i].NumTokens() - 1; at < len(tokens) && subject.IsToken(tokens[at]) {
			return tokens[at]
		}
	}
	return ""
}

// Named returns the stores that a person's publish entry names or writes to, as positions in Things.
func (v *Survey) Named(p *Person, entry subject.Pattern) []int {
	a := v.areas[p.Logins[0].AccountID]
	if a == nil || entry == ">" {
		return nil
	}
	if i, ok := a.byStream[v.streamOf(subject.Allow(subject.Pub, entry))]; ok {
		return []int{i}
	}
	return slices.DeleteFunc(a.bySubject.Overlapping(entry), func(i int) bool { return v.Things[i].Kind == Subject })
}
