package source

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/base/problem"
)

// lines prints the errors of a report, one per line, with hints after " | ".
func lines(err error) string {
	var list Errors
	if !errors.As(err, &list) {
		return ""
	}
	var b strings.Builder
	for _, e := range list {
		b.WriteString(e.Error())
		if e.Hint != "" {
			b.WriteString(" | " + e.Hint)
		}
		b.WriteByte('\n')
	}
	return b.String()
}

func TestParseRefuses(t *testing.T) {
	for _, tt := range []struct{ name, in, want string }{
		{"nothing", "", "f:1:1: file is empty; it must contain one YAML document\n"},
		{"comment only", "# x\n", "f:1:1: file is empty; it must contain one YAML document\n"},
		{"Latin-1", "a: b\n\nä: caf\xe9", "f:3:7: byte 0xE9 is not UTF-8; the file looks like Latin-1 (or Windows-1252) | save it as UTF-8\n"},
		{"tab", "a: b\nc:\td\n", "f:2:3: tab characters are not allowed; use spaces\n"},
		{"alias", "a: &x b\nc: *x\n", "f:1:4: YAML anchor &x is not allowed\nf:2:4: YAML alias *x is not allowed; write the value out\n"},
		{"merge key", "a: {<<: {b: c}}", "f:1:5: the YAML merge key << is not allowed; write the keys out\n"},
		{"tag", "a: !!str 1", "f:1:4: YAML tag !!str is not allowed\n"},
		{"own tag", "a: !x 1", "f:1:4: YAML tag !x is not allowed\n"},
		{"duplicate key", "a: b\nc: d\na: e\n", "f:3:1: duplicate key \"a\", first given in line 1\n"},
		{"duplicate key deep", "a: [{b: c, b: d}]", "f:1:12: duplicate key \"b\", first given in line 1\n"},
		{"map as key", "{[a]: b}", "f:1:2: a map key must be a string, not a list\n"},
		{"two documents", "a: b\n---\nc: d\n", "f:2:1: not valid YAML: the file must contain one document, not several\n"},
		{"broken", "a: [b", "f:1:6: not valid YAML: did not find expected ',' or ']' in the list that begins at 1:4\n"},
		{"too deep", strings.Repeat("[", MaxDepth+2) + strings.Repeat("]", MaxDepth+2), "f:1:66: the file is nested more than 64 levels deep\n"},
		{"too long", strings.Repeat("#", MaxBytes+1), "f:1:1: file is too large, got 1048577 bytes, want at most 1048576\n"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := &Report{}
			Parse(r, "f", []byte(tt.in))
			if diff := cmp.Diff(tt.want, lines(r.Err())); diff != "" {
				t.Errorf("errors (-want +got):\n%s", diff)
			}
		})
	}
}

// A scalar is read only as the requested type. Otherwise the error describes the value found.
func TestScalars(t *testing.T) {
	for _, tt := range []struct {
		in, text, boolean, number, duration string // the wanted error without position and name; "" means no error
	}{
		{`abc`, "", "must be true or false, not \"abc\"", "must be a decimal integer, not \"abc\"", "must be a duration such as \"60s\", \"24h\" or \"30d\", not \"abc\""},
		{`"1"`, "", "must be true or false, not \"1\" | write true, without quotes", "must be a decimal integer, not \"1\"", "must be a duration such as \"60s\", \"24h\" or \"30d\", not \"1\""},
		{`5s`, "", "must be true or false, not \"5s\"", "must be a decimal integer, not \"5s\"", ""},
		{`1`, "must be a string in quotes, not the number 1", "must be true or false, not the number 1 | write true, without quotes", "", "must be a duration such as \"60s\", \"24h\" or \"30d\", not the number 1"},
		{`0123`, "must be a string in quotes, not the number 0123", "must be true or false, not the number 0123", "must be a decimal integer, not the number 0123", "must be a duration such as \"60s\", \"24h\" or \"30d\", not the number 0123"},
		{`0x10`, "must be a string in quotes, not the number 0x10", "must be true or false, not the number 0x10", "must be a decimal integer, not the number 0x10", "must be a duration such as \"60s\", \"24h\" or \"30d\", not the number 0x10"},
		{`1.0`, "must be a string in quotes, not the number 1.0", "must be true or false, not the number 1.0", "must be a decimal integer, not the number 1.0", "must be a duration such as \"60s\", \"24h\" or \"30d\", not the number 1.0"},
		{`true`, "must be a string in quotes, not the boolean true", "", "must be a decimal integer, not the boolean true", "must be a duration such as \"60s\", \"24h\" or \"30d\", not the boolean true"},
		{`True`, "must be a string in quotes, not the boolean True", "", "must be a decimal integer, not the boolean True", "must be a duration such as \"60s\", \"24h\" or \"30d\", not the boolean True"},
		{`yes`, "must be a string in quotes, not the word yes", "must be true or false, not the word yes | write true, without quotes", "must be a decimal integer, not the word yes", "must be a duration such as \"60s\", \"24h\" or \"30d\", not the word yes"},
		{`"yes"`, "", "must be true or false, not \"yes\" | write true, without quotes", "must be a decimal integer, not \"yes\"", "must be a duration such as \"60s\", \"24h\" or \"30d\", not \"yes\""},
		{`null`, "must be a string in quotes, not null", "must be true or false, not null", "must be a decimal integer, not null", "must be a duration such as \"60s\", \"24h\" or \"30d\", not null"},
		{`2026-01-31`, "must be a string in quotes, not the date 2026-01-31", "must be true or false, not the date 2026-01-31", "must be a decimal integer, not the date 2026-01-31", "must be a duration such as \"60s\", \"24h\" or \"30d\", not the date 2026-01-31"},
		{`[a]`, "must be a string, not a list", "must be true or false, not a list", "must be a decimal integer, not a list", "must be a duration such as \"60s\", \"24h\" or \"30d\", not a list"},
		{`""`, "cannot be an empty string", "must be true or false, not \"\"", "must be a decimal integer, not \"\"", "must be a duration such as \"60s\", \"24h\" or \"30d\", not \"\""},
	} {
		for _, read := range []struct {
			as, want string
			by       func(Node)
		}{
			{"text", tt.text, func(n Node) { n.Text() }},
			{"bool", tt.boolean, func(n Node) { n.Bool() }},
			{"int", tt.number, func(n Node) { n.Int(-5, 5) }},
			{"duration", tt.duration, func(n Node) { n.Duration() }},
		} {
			r := &Report{}
			read.by(Parse(r, "f", []byte("k: "+tt.in)).Map("k").Get("k"))
			want := ""
			if read.want != "" {
				want = "f:1:4: k " + read.want + "\n"
			}
			if got := lines(r.Err()); got != want {
				t.Errorf("%s as %s, got %q, want %q", tt.in, read.as, got, want)
			}
		}
	}
}

func TestDuration(t *testing.T) {
	for in, want := range map[string]time.Duration{"0s": 0, "100ms": 100 * time.Millisecond, "60s": time.Minute, "1h30m": 90 * time.Minute, "30d": 720 * time.Hour} {
		r := &Report{}
		if got := Parse(r, "f", []byte("k: "+in)).Map("k").Get("k").Duration(); got != want || r.Err() != nil {
			t.Errorf("%s, got %v and %v, want %v", in, got, r.Err(), want)
		}
	}
	for _, in := range []string{"-1s", "+1s", "-1d", "99999999d", "1w", "d", "1.5d"} {
		r := &Report{}
		if Parse(r, "f", []byte("k: \""+in+"\"")).Map("k").Get("k").Duration(); r.Err() == nil {
			t.Errorf("%s is accepted", in)
		}
	}
}

func TestMapAndList(t *testing.T) {
	for _, tt := range []struct {
		name, in, want string
		read           func(Node)
	}{
		{"unknown key", "{a: 1, colour: 2}", "f:1:8: row R1: unknown key \"colour\"; use one of a, color | did you mean \"color\"?\n",
			func(n Node) { n.InRow("R1").Map("a", "color") }},
		{"refused key", "{a: 1, b: 2}", "f:1:8: key \"b\" may not be set | because\n", func(n Node) { n.MapRefusing(map[string]string{"b": "because"}, "a") }},
		{"missing key", "{a: 1}", "f:1:1: missing key \"b\"\n", func(n Node) { n.Map("a", "b").Need("b") }},
		{"no map", "[a]", "f:1:1: value must be a map, not a list\n", func(n Node) { n.Map("a").Need("a") }},
		{"empty map", "{}", "f:1:1: value cannot be an empty map\n", func(n Node) { n.Fields() }},
		{"empty list", "[]", "f:1:1: value cannot be an empty list\n", func(n Node) { n.Items() }},
		{"repeat", "[a, a]", "f:1:5: value lists \"a\" twice\n", func(n Node) { n.Strings() }},
		{"number in a list", "[a, 1]", "f:1:5: element of value must be a string in quotes, not the number 1\n", func(n Node) { n.Strings() }},
		{"no word of the set", "k", "f:1:1: value must be one of a, b, not \"k\"\n", func(n Node) { n.OneOf("a", "b") }},
		{"out of range", "9", "f:1:1: value must be 1 to 5, not 9\n", func(n Node) { n.Int(1, 5) }},
		{"odd key", "{1.5: a}", "f:1:2: key must be a string in quotes, not the number 1.5\n", func(n Node) { n.Fields() }},
		{"not given", "{a: b}", "", func(n Node) {
			m := n.Map("a", "z")
			z := m.Get("z")
			if z.Text()+z.OneOf("q") != "" || z.Bool() || z.Int(1, 2) != 0 || z.Duration() != 0 || z.Items() != nil || z.Entries() != nil || z.Given() {
				t.Error("a value that was not given is not zero")
			}
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := &Report{}
			tt.read(Parse(r, "f", []byte(tt.in)))
			if diff := cmp.Diff(tt.want, lines(r.Err())); diff != "" {
				t.Errorf("errors (-want +got):\n%s", diff)
			}
		})
	}
}

func TestReportIsSortedAndBounded(t *testing.T) {
	r := &Report{}
	if err := r.Err(); err != nil {
		t.Fatalf("empty report, got %v", err)
	}
	for i := maxErrors + 10; i > 0; i-- {
		r.Add(Error{Pos: problem.Pos{File: "f", Line: i, Col: 1}, What: "x"})
		r.Add(Error{Pos: problem.Pos{File: "f", Line: i, Col: 1}, What: "x"})
	}
	var list Errors
	if !errors.As(r.Err(), &list) {
		t.Fatal("no Errors")
	}
	if len(list) != maxErrors/2+1 || list[0].What != "too many errors; the rest are not shown" || list[1].Pos.Line >= list[2].Pos.Line {
		t.Errorf("got %d errors, first %v, %v", len(list), list[0], list[1])
	}
}

func TestDecodeParams(t *testing.T) {
	for name, in := range map[string]string{
		"yaml": "owner: u_1\nid: \"0123\"\nwhole: false\ncapabilities:\n  - endpoint: a.b\n    targets: [self, {handle: {tOwner: x}}]\nnone: []\nempty: {}\nnothing: [null]\n",
		"json": "{\n\t\"owner\": \"u_1\", \"id\": \"0123\", \"whole\": false,\n\t\"capabilities\": [\n{\"endpoint\": \"a.b\",\n\t \"targets\": [\"self\", {\"handle\": {\"tOwner\": \"x\"}}]}],\n\"none\": [], \"empty\": {}, \"nothing\": [null]}",
	} {
		values, at, err := DecodeParams("p", []byte(in), nil)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		want := map[string]any{"owner": "u_1", "id": "0123", "whole": false, "none": []any{}, "empty": map[string]any{}, "nothing": []any{problem.Null{}},
			"capabilities": []any{map[string]any{"endpoint": "a.b", "targets": []any{"self", map[string]any{"handle": map[string]any{"tOwner": "x"}}}}}}
		if diff := cmp.Diff(want, values); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
		for _, path := range []string{"owner", "capabilities", "capabilities.0", "capabilities.0.endpoint", "capabilities.0.targets.1.handle.tOwner"} {
			if at[path].Line == 0 || at[path].File != "p" {
				t.Errorf("%s: %s has no position", name, path)
			}
		}
		if name == "yaml" {
			if got, want := at["capabilities.0.endpoint"], (problem.Pos{File: "p", Line: 5, Col: 5}); got != want {
				t.Errorf("position, got %v, want %v", got, want)
			}
		}
	}
}

func TestDecodeParamsRefuses(t *testing.T) {
	for _, tt := range []struct{ in, want string }{
		{"a: 1\nb: [0123]\nc: {d: 2026-01-01}\ne: yes\n", "p:1:4: a must be a string in quotes, not the number 1\np:2:5: b.0 must be a string in quotes, not the number 0123\n" +
			"p:3:8: c.d must be a string in quotes, not the date 2026-01-01\np:4:4: e must be a string in quotes, not the word yes\n"},
		{`{"a": 1}`, "p:1:7: a must be a string in quotes, not the number 1\n"},
		{"[a]", "p:1:1: file must be a map of parameters, not a list\n"},
		{"", "p:1:1: file is empty; it must contain one YAML document\n"},
		{"a: b\na: c\n", "p:2:1: duplicate key \"a\", first given in line 1\n"},
		{"a: &x b\nc: *x\n", "p:1:4: YAML anchor &x is not allowed\np:2:4: YAML alias *x is not allowed; write the value out\n"},
		{"a:\tb", "p:1:3: tab characters are not allowed; use spaces\n"},
	} {
		values, at, err := DecodeParams("p", []byte(tt.in), nil)
		if diff := cmp.Diff(tt.want, lines(err)); diff != "" || values != nil || at != nil {
			t.Errorf("%q: values %v, errors (-want +got):\n%s", tt.in, values, diff)
		}
	}
}

// FuzzDecodeParams: hostile bytes give values or positioned errors, never a panic.
func FuzzDecodeParams(f *testing.F) {
	for _, text := range []string{"", "a: b", `{"a": ["b", {"c": true}]}`, "a: &x [*x]", "[[[[", "a: |\n  b\n", "? [a]\n: b", "%YAML 1.1\n---\na: b", "a: !!binary x", "a: 'b\n\n  c'", "\"\\ud800\": 1"} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		values, at, err := DecodeParams("p", data, nil)
		if (values == nil) == (err == nil) {
			t.Fatalf("got values %v and error %v, want exactly one", values, err)
		}
		var list Errors
		if err != nil && (!errors.As(err, &list) || len(list) == 0) {
			t.Fatalf("error, got %T, want Errors", err)
		}
		for path, pos := range at {
			if pos.Line < 1 || pos.Col < 1 {
				t.Errorf("%q has no position", path)
			}
		}
	})
}
