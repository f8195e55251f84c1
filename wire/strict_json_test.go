package wire

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
)

// TestStrictJSON covers input that encoding/json accepts and parseJSON refuses, with the position of each fault.
func TestStrictJSON(t *testing.T) {
	for _, tt := range []struct{ name, in, want string }{
		{"repeated name", "{\"a\": 1,\n \"a\": 2}", "2:2: a: duplicate key, first given in line 1"},
		{"repeated by escape", `{"a": 1, "\u0061": 2}`, "1:10: a: duplicate key, first given in line 1"},
		{"repeated deep", `{"x": [{"b": 1, "b": 1}]}`, "1:17: x[0].b: duplicate key, first given in line 1"},
		{"lone surrogate", `"\ud800"`, "1:2: not valid JSON: invalid surrogate pair `\\ud800\"` in string"},
		{"two high surrogates", `"\ud800\ud800"`, "1:2: not valid JSON: invalid surrogate pair `\\ud800\\ud800` in string"},
		{"bad UTF-8", "\"\xff\"", "1:2: not plain UTF-8; it must be UTF-8 without a byte order mark"},
		{"byte order mark", "\uFEFF{}", "1:1: not plain UTF-8; it must be UTF-8 without a byte order mark"},
		{"too deep", strings.Repeat("[", 17) + strings.Repeat("]", 17), "1:17: is nested too deeply (found more than 16 levels)"},
		{"much too deep", strings.Repeat("[", 60000), "1:17: is nested too deeply (found more than 16 levels)"},
		{"column after runes", "{\"é\": x}", "1:7: not valid JSON: invalid character 'x' at start of value"},
	} {
		_, fault := parseJSON([]byte(tt.in))
		if fault == nil || fault.Error() != tt.want {
			t.Errorf("%s: got %v, want %s", tt.name, fault, tt.want)
		}
	}
}

// jsonTexts are texts at the edge of the grammar.
var jsonTexts = []string{
	`{}`, `[]`, `null`, `true`, `false`, `0`, `-0`, `1.5e+3`, `""`, ` [1, 2] `, "{\"a\":\t[null]}", `{"a":{"b":[{}]}}`, `"\u00e9\n\/"`, `"\ud83d\ude00"`, `"\uD83D\uDE00"`,
	``, ` `, `{`, `[`, `"`, `{,}`, `[1,]`, `[,1]`, `{"a"}`, `{"a":}`, `{"a":1,}`, `{a:1}`, `{'a':1}`, `01`, `1.`, `.5`, `-`, `+1`, `1e`, `0x1`, `NaN`, `tru`, `truex`, `nulll`,
	`[1 2]`, `{"a":1 "b":2}`, `[]]`, `{}{}`, "\"a\nb\"", "\"\x00\"", `"\x"`, `"\u12"`, `"\u12g4"`, "\"\\u\x101\x10\x10\"", `/* */1`, `1//`, "[1]\x00",
}

// FuzzStrictJSON checks that encoding/json gives the same meaning to everything that the scanner accepts. The scanner may refuse valid JSON
// only if it is ambiguous or nested too deep.
func FuzzStrictJSON(f *testing.F) {
	for _, text := range jsonTexts {
		f.Add([]byte(text))
	}
	f.Add([]byte(`{"a":1,"a":2}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		root, fault := parseJSON(data)
		if fault != nil {
			stricter := strings.HasPrefix(fault.What, "duplicate") || bytes.Contains(bytes.ToLower(data), []byte(`\ud`)) ||
				strings.HasPrefix(fault.What, "nested") || strings.HasPrefix(fault.What, "not plain")
			if json.Valid(data) && !stricter {
				t.Fatalf("%q is refused: %v", data, fault)
			}
			if fault.Line < 1 || fault.Col < 1 {
				t.Fatalf("%q: no place: %v", data, fault)
			}
			return
		}
		var want, got any
		if err := decodeNumbers(data, &want); err != nil {
			t.Fatalf("%q is accepted, and encoding/json says %v", data, err)
		}
		if err := decodeNumbers([]byte(canonical(root)), &got); err != nil {
			t.Fatalf("%q: canonical form %q: %v", data, canonical(root), err)
		}
		a, _ := json.Marshal(asDoubles(want))
		b, _ := json.Marshal(asDoubles(got))
		if !bytes.Equal(a, b) {
			t.Fatalf("%q: got %s, want %s", data, b, a)
		}
	})
}

func decodeNumbers(data []byte, dst any) error {
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	return d.Decode(dst)
}

// asDoubles replaces each number by the double that RFC 8785 takes it for, if there is one.
func asDoubles(v any) any {
	switch v := v.(type) {
	case json.Number:
		if f, err := v.Float64(); f == 0 {
			return 0 // -0 becomes 0 too
		} else if err == nil {
			return f
		}
	case []any:
		for i := range v {
			v[i] = asDoubles(v[i])
		}
	case map[string]any:
		for k := range v {
			v[k] = asDoubles(v[k])
		}
	}
	return v
}
