package matrix

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/test/seeded"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// words returns all strings of up to three characters from an alphabet of a letter, a digit and both separators. It adds a few long strings
// for grammars that admit no short one.
func words() []string {
	level, out := []string{""}, []string{}
	for range 3 {
		var next []string
		for _, w := range level {
			for _, c := range []string{"a", "0", "-", "_"} {
				next = append(next, w+c)
			}
		}
		out, level = append(out, next...), next
	}
	a := strings.Repeat("a", 26)
	return append(out, "1", "10", "local", "u_"+a, a, a[1:]+"b", strings.Repeat("a", 27), strings.Repeat("a", 43),
		"U"+strings.Repeat("A", 55), "U"+strings.Repeat("B", 55))
}

// candidates returns values of a grammar in the form that they take inside a name.
func candidates(g *contract.Grammar) []string {
	fit := slices.DeleteFunc(words(), func(w string) bool { return !g.Token.MatchString(w) })
	if !g.Dotted {
		return fit
	}
	out := slices.Clone(fit)
	for _, a := range fit {
		for _, b := range fit {
			text := a + "." + b
			for from, to := range g.AsToken {
				text = strings.ReplaceAll(text, from, to)
			}
			if len(text) < 6 {
				out = append(out, text)
			}
		}
	}
	return out
}

// placeholderGrammar finds a placeholder's grammar by the last element of its path, which names a grammar, a parameter or a record field.
func placeholderGrammar(c *contract.Contract, path []string) *contract.Grammar {
	name := path[len(path)-1]
	if g, ok := c.Grammars[name]; ok {
		return g
	}
	var params []*contract.Param
	for _, p := range sorted.Values(c.Profiles) {
		params = append(params, p.Params...)
	}
	for _, r := range sorted.Values(c.Records) {
		params = append(params, r.Fields...)
		for _, name := range sorted.Keys(r.Cases) {
			params = append(params, r.Cases[name]...)
		}
	}
	for _, p := range params {
		if p.Name == name && p.Type.Grammar != nil {
			return p.Type.Grammar
		}
	}
	return nil
}

// literalsOf returns the literals that rows on a declared consumer bind to name with "each".
func literalsOf(c *contract.Contract, name string) (texts []string) {
	for _, row := range c.Rows {
		for _, e := range row.Each {
			for _, l := range e.Literals {
				if row.Op.Consumer != "" && e.As == name && l.Resource == "" && !slices.Contains(texts, l.Text.Source) {
					texts = append(texts, l.Text.Source)
				}
			}
		}
	}
	return texts
}

// namesOf evaluates a name template for every tuple, calling yield with the name and the tuple.
func namesOf(t *testing.T, c *contract.Contract, parts []contract.Part, name, tuple string, yield func(name, tuple string)) {
	t.Helper()
	if len(parts) == 0 {
		yield(name, tuple)
		return
	}
	part := parts[0]
	values := []string{part.Lit}
	switch {
	case part.Path == nil:
	case part.Path[0] == spaceName:
		values = []string{"main"} // a stream belongs to one space
	case part.Path[0] == "kind":
		values = nil
		for _, k := range sorted.Values(c.Kinds) {
			values = append(values, k.Token())
		}
	case literalsOf(c, part.Path[0]) != nil:
		values = literalsOf(c, part.Path[0])
	default:
		g := placeholderGrammar(c, part.Path)
		if g == nil {
			t.Fatalf("placeholder {%s} has no grammar", strings.Join(part.Path, "."))
		}
		if values = candidates(g); len(values) < 2 {
			t.Fatalf("placeholder {%s}: got candidates %v, want two", strings.Join(part.Path, "."), values)
		}
	}
	for _, v := range values {
		at := tuple
		if part.Path != nil {
			at += v + "\x00"
		}
		namesOf(t, c, parts[1:], name+v, at, yield)
	}
}

// No two tuples of values give the same consumer name in a shipped contract. The test tries all short values with every separator. Tuples
// are compared in token form, because an endpoint's dotted form and token form mean the same endpoint.
func TestConsumerNamesAreInjective(t *testing.T) {
	tried := 0
	contracts := []*contract.Contract{}
	for _, name := range EmbeddedNames() {
		c, err := Embedded(name)
		if err != nil {
			t.Fatal(err)
		}
		extended, err := Load(overlayBase(t), "c")
		if err != nil {
			t.Fatal(err)
		}
		contracts = append(contracts, c, extended)
	}
	for _, c := range contracts {
		for _, d := range sorted.Values(c.Consumers) {
			seen := map[string]string{}
			namesOf(t, c, d.Name.Parts, "", "", func(name, tuple string) {
				if first, taken := seen[name]; taken && first != tuple {
					t.Errorf("%s: %q is the name of %q and of %q", d.ID, name, first, tuple)
				}
				seen[name], tried = tuple, tried+1
			})
		}
	}
	if tried < 1000 {
		t.Errorf("tried %d tuples, want thousands", tried)
	}
}

// Two third-party kind names never map to the same token, or to the name of a shipped kind. So one kind cannot reach another's keys,
// durable or ingress subject.
func TestThirdPartyTokens(t *testing.T) {
	c, err := Embedded("cotal-v0.5")
	if err != nil {
		t.Fatal(err)
	}
	g := c.ThirdParty.Kinds
	name := rapid.Custom(func(t *rapid.T) string {
		labels := rapid.SliceOfN(rapid.StringMatching(g.Source), 2, 4).Draw(t, "labels")
		return strings.Join(labels, ".")
	}).Filter(func(name string) bool { return fitsDotted(g, name) })
	seeded.Check(t, func(t *rapid.T) {
		a, b := name.Draw(t, "a"), name.Draw(t, "b")
		if rapid.Bool().Draw(t, "near") { // same letters, split into other labels
			b = strings.Replace(strings.Replace(a, ".", "-", 1), "-", ".", rapid.IntRange(0, 1).Draw(t, "cut"))
		}
		first, second := &contract.Kind{Name: a, Grammar: g, ThirdParty: true}, &contract.Kind{Name: b, Grammar: g, ThirdParty: true}
		l := &loader{c: c}
		if w, shared := l.sharedKey(first, second); shared != (a == b) {
			t.Fatalf("%q and %q share keys: %t (%s)", a, b, shared, w)
		}
		for _, k := range sorted.Values(c.Kinds) {
			if w, shared := l.sharedKey(first, k); shared || k.Name == first.Token() {
				t.Fatalf("%q and kind %s share the key %s", a, k.Name, w)
			}
		}
		if p, err := subject.ParseStrict(first.Token()); err != nil || strings.Contains(string(p), ".") {
			t.Fatalf("%q becomes %q, want one token", a, first.Token())
		}
	})
}
