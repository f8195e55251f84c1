package compile_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// statedOf returns the parameters that a credential could state.
func statedOf(in compile.Input) map[string]string {
	out := map[string]string{}
	for name, v := range in.Values {
		if text, ok := v.(string); ok {
			out[name] = text
		}
	}
	return out
}

// TestOpenIsExact: compiling once and filling values in gives the same as compiling with the values.
func TestOpenIsExact(t *testing.T) {
	t.Parallel()
	compared, shared := 0, 0
	for _, c := range contracts(t) {
		for _, topology := range c.Topologies {
			for _, p := range sorted.Values(c.Profiles) {
				e := compile.NewEvaluator(c, topology)
				for n := range 3 {
					stated := statedOf(compile.Samples(c, p, "main", n+2)[0].Input)
					if p.Family != nil {
						delete(stated, p.Family.Param)
					}
					got, err := e.Open(p, "main", stated)
					want, directErr := e.OpenDirectly(p, stated)
					if err != nil || directErr != nil {
						t.Fatalf("%s: %v, %v", p.Name, err, directErr)
					}
					if diff := cmp.Diff(want.Lines(), got.Lines()); diff != "" {
						t.Errorf("%s %s (-direct +filled):\n%s", topology.Name, p.Name, diff)
					}
					compared += len(got.Lines())
				}
				shared += 3 - e.Cached()
			}
		}
	}
	if compared < 1000 || shared < 100 {
		t.Errorf("compared %d grants, %d holders shared a compilation, want many", compared, shared)
	}
}

func parsed(t *testing.T, text string) contract.Template {
	t.Helper()
	out, err := contract.ParseTemplate(text)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// lax is a contract whose grammar admits braces.
func lax(t *testing.T) (*contract.Contract, *contract.Topology, *contract.Profile) {
	g := &contract.Grammar{Name: "word", Token: regexp.MustCompile(`^.+$`), Dotted: true, Tail: true}
	word := &contract.Type{Kind: contract.TypeScalar, Grammar: g}
	p := &contract.Profile{Name: "p", Home: "main", Params: []*contract.Param{{Name: "user", Type: word}, {Name: "room", Type: word}}}
	row := func(id, text string, deny bool) *contract.Row {
		return &contract.Row{ID: id, Profiles: []string{"p"}, Deny: deny, Op: contract.Op{Kind: contract.OpPublish, Subject: parsed(t, text)}}
	}
	return &contract.Contract{Grammars: map[string]*contract.Grammar{"space": g}, Rows: []*contract.Row{
		row("OWN", "own.{user}", false), row("ROOM", "room.{room}", false), row("NO", "no.{user}", true), row("OFF", "off.{room}", true),
	}}, &contract.Topology{Name: "t", Accounts: []string{"main"}}, p
}

// TestStatedValueIsNoHole: a value that looks like a hole stays literal text, or is refused.
func TestStatedValueIsNoHole(t *testing.T) {
	c, topology, p := lax(t)
	e := compile.NewEvaluator(c, topology)
	for user, refused := range map[string]bool{
		"ann": false, "a.ann": false, "{word#0}": false, "{room}": false,
		"a.{word#0}": true, "\x00": true, "\x01": true, "a.\x02": true, "\x03": true, "*": true, "": true,
	} {
		set, err := e.Open(p, "main", map[string]string{"user": user})
		if (err != nil) != refused {
			t.Errorf("%q: got error %v, want one: %t", user, err, refused)
		}
		for _, name := range []string{user, "bob", "a.bob"} {
			if err == nil && (set.Rows(compile.Pub, false, subject.Entry{Pattern: subject.Pattern("own." + name)}) != nil) != (name == user) {
				t.Errorf("%q: wrong rows for own.%s", user, name)
			}
		}
		var want []compile.Boundary
		if !refused || strings.Contains(user, "{") {
			want = []compile.Boundary{{Family: subject.Pattern("own." + user + ".*"), Queue: user}}
		}
		got := e.Boundaries(contract.Bound{Family: parsed(t, "own.{user}.{room}"), Queue: parsed(t, "{user}")},
			compile.Known{Profile: p, Space: "main", Values: map[string]string{"user": user}, Open: []string{"user", "room"}})
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%q: boundaries (-want +got):\n%s", user, diff)
		}
	}
	if _, err := e.Open(p, "{word#0}", nil); err == nil {
		t.Error("a space that looks like a hole is accepted")
	}
}

func TestOpenCacheIsBounded(t *testing.T) {
	c, topology, p := lax(t)
	e := compile.NewEvaluator(c, topology)
	for n := range 100 {
		if _, err := e.Open(p, fmt.Sprint("s", n), nil); err != nil || e.Cached() > 64 {
			t.Fatalf("%d cached, %v", e.Cached(), err)
		}
	}
}

// TestOpenConditions: a value that a condition compares decides whether the row is reached.
func TestOpenConditions(t *testing.T) {
	for _, name := range []string{"user", "derived"} {
		c, topology, p := lax(t)
		p.Derive = []contract.Derive{{Name: "derived", Text: parsed(t, "{user}")}}
		c.Rows[0].When = []contract.Cond{{Path: []string{name}, Kind: contract.CondEqual, Values: []string{"ann"}}}
		e := compile.NewEvaluator(c, topology)
		if !e.Compares(p, "user") || e.Compares(p, "room") != (name == "derived") {
			t.Errorf("condition on %s: wrong parameters count as compared", name)
		}
		for user, want := range map[string][]string{"ann": nil, "bob": {"OWN"}} {
			set, err := e.Open(p, "main", map[string]string{"user": user})
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(want, set.Unreached()); diff != "" {
				t.Errorf("%s is %s (-want +got):\n%s", name, user, diff)
			}
		}
	}
}

func TestGivesAndDenies(t *testing.T) {
	c, topology, p := lax(t)
	p.Params[0].Type.Grammar.Tail = false
	s, err := compile.NewScope(c, topology, p, compile.Input{Values: map[string]any{"space": "main", "user": "ann", "room": "red"}})
	if err != nil {
		t.Fatal(err)
	}
	exact, exactErr := compile.ExactSet(s, "main")
	open, err := compile.NewEvaluator(c, topology).Open(p, "main", map[string]string{"user": "ann"})
	if err != nil || exactErr != nil {
		t.Fatal(err, exactErr)
	}
	for set, want := range map[*compile.OpenSet][]subject.Pattern{
		exact: {"room.red", "no.ann", "off.red"},
		open:  {"room.red", "room.a.b", "no.ann"},
	} {
		var got []subject.Pattern
		for _, pattern := range []subject.Pattern{"room.red", "room.a.b", "room.*", "own.ann", "no.ann"} {
			if set.Gives(compile.Pub, subject.Entry{Pattern: pattern}, func(r *contract.Row) bool { return r.ID != "OWN" }) {
				got = append(got, pattern)
			}
		}
		for _, g := range set.Denies() {
			got = append(got, g.Entry.Pattern)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("given, then denied (-want +got):\n%s", diff)
		}
	}
}
