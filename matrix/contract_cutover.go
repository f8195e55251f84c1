package matrix

import (
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/profiles"
)

// cutover reads how the contract replaces an earlier one. The names under "delete" are checked later, when the earlier contract is loaded.
func (l *loader) cutover(n source.Node) {
	if !n.Given() {
		return
	}
	m := n.Map("from", "cite", "planes", "stores", "delete", "generations", "notes")
	c := &contract.Cutover{Pos: n.Pos(), From: m.Need("from").OneOf(EmbeddedNames()...), Cite: m.Need("cite").Text(),
		Stores: declaredList(m.Get("stores"), l.c.Resources, "resource"), Delete: m.Get("delete").Strings(),
		Generations: map[string][]contract.Template{}}
	for _, f := range m.Need("planes").Fields() {
		c.Planes = append(c.Planes, contract.Plane{Name: f.Name, Subject: l.cutSubject(f.Value)})
	}
	for _, f := range m.Get("generations").Fields() {
		for _, item := range f.Value.Items() {
			c.Generations[f.Name] = append(c.Generations[f.Name], l.cutSubject(item))
		}
	}
	for _, f := range m.Get("notes").Fields() {
		key, others := "publish", []string{"of", "says", "stream"}
		if f.Value.Has("subscribe") {
			key, others = "subscribe", others[:2]
		}
		note := f.Value.Map(append(others, key)...)
		c.Notes = append(c.Notes, contract.CutNote{Plane: contract.Plane{Name: f.Name, Subject: l.cutSubject(note.Need(key))},
			Subscribe: key == "subscribe", Of: note.Get("of").OneOf(append(sorted.Keys(c.Generations), c.From)...),
			Stream: declared(note.Get("stream"), l.c.Resources, "stream"), Says: note.Need("says").Text()})
	}
	l.c.Cutover = c
}

func (l *loader) cutSubject(n source.Node) contract.Template {
	t, ok := profiles.Template(n)
	if ok {
		l.later(func() { l.checkSubject(n, t, l.spaceEnv()) })
	}
	return t
}
