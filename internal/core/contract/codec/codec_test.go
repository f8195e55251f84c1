package codec

import (
	"regexp"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// compareContracts compares regular expressions by their text, since their fields are unexported.
var compareContracts = cmp.Options{cmpopts.IgnoreUnexported(contract.Contract{}), cmp.Comparer(func(a, b *regexp.Regexp) bool {
	return a == b || a != nil && b != nil && a.String() == b.String()
})}

// values returns contracts that together contain every type of value.
func values() map[string]*contract.Contract {
	word := &contract.Grammar{Name: "word", Pos: problem.Pos{File: "c/contract.yaml", Line: 3, Col: 5}, Token: regexp.MustCompile(`^(?:[a-z]{1,9})$`)}
	loop := &contract.Record{Name: "loop"}
	loop.Fields = []*contract.Param{{Name: "next", Type: &contract.Type{Kind: contract.TypeRecord, Record: loop}}}
	return map[string]*contract.Contract{
		"nothing":       {},
		"nil":           nil,
		"text":          {Name: "ö\x00 \xff", Space: "space"},
		"numbers":       {Broker: contract.Broker{MaxControlLine: 1 << 31, MaxPayload: -1, Margin: 127}},
		"empty lists":   {Rows: []*contract.Row{}, Topologies: []*contract.Topology{{Accounts: []string{}, Closed: nil}}},
		"empty maps":    {Roles: map[string]string{}, Profiles: nil},
		"nil in a list": {Rows: []*contract.Row{nil, {ID: "A"}}},
		"false in maps": {ThirdParty: &contract.ThirdParty{Where: map[string]bool{"a": false, "b": true}}},
		"number keys":   {Invariants: []*contract.Invariant{{Tokens: map[int]string{2: "b", 11: "a", 0: ""}}}},
		"lists in maps": {Variants: map[string]*contract.Variant{"v": {Cases: map[string][]contract.Template{"a": {contract.Lit("x")}, "b": nil, "c": {}}}}},
		"day":           {Waivers: []*contract.Waiver{{Code: "A001", Until: time.Date(2026, 1, 31, 0, 0, 0, 0, time.UTC)}}},
		"expressions":   {Grammars: map[string]*contract.Grammar{"word": word, "same": {Token: regexp.MustCompile(word.Token.String())}, "none": {}}},
		"cycle":         {Records: map[string]*contract.Record{"loop": loop}},
		"any": {Fixtures: &contract.Fixtures{Credentials: []*contract.Fixture{{Params: map[string]any{
			"text": "x", "empty": "", "number": int64(-5), "yes": true, "no": false, "null": problem.Null{}, "nil": nil,
			"list": []any{"x", []any{}, map[string]any{}}, "map": map[string]any{"deep": map[string]any{"list": []any{int64(1)}}}}}}}},
	}
}

func TestRoundTrip(t *testing.T) {
	for name, want := range values() {
		t.Run(name, func(t *testing.T) {
			data, err := Encode(want, 7)
			if err != nil {
				t.Fatal(err)
			}
			got, ok := Decode(string(data), 7)
			if !ok {
				t.Fatal("got no contract")
			}
			if diff := cmp.Diff(want, got, compareContracts); diff != "" {
				t.Errorf("contract (-encoded +decoded):\n%s", diff)
			}
			again, err := Encode(got, 7)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(data, again); diff != "" {
				t.Errorf("bytes of the decoded contract (-first +second):\n%s", diff)
			}
		})
	}
}

// Two pointers to one value still point to one value after decoding. Regular expressions are not shared, because a caller may modify its
// own.
func TestPointers(t *testing.T) {
	c := values()["expressions"]
	c.Kinds = map[string]*contract.Kind{"k": {Grammar: c.Grammars["word"]}}
	data, err := Encode(c, 0)
	if err != nil {
		t.Fatal(err)
	}
	got, ok := Decode(string(data), 0)
	if !ok {
		t.Fatal("got no contract")
	}
	if got.Kinds["k"].Grammar != got.Grammars["word"] {
		t.Error("the kind has a grammar of its own, want that of the contract")
	}
	if got.Grammars["same"].Token == got.Grammars["word"].Token {
		t.Error("two grammars share an expression, want one each")
	}
}

// Decode refuses bytes that are incomplete or were made from another source.
func TestRefused(t *testing.T) {
	data, err := Encode(values()["any"], 7)
	if err != nil {
		t.Fatal(err)
	}
	if _, ok := Decode(string(data), 8); ok {
		t.Error("another source: got a contract")
	}
	for n := range data {
		if _, ok := Decode(string(data[:n]), 7); ok {
			t.Errorf("the first %d of %d bytes: got a contract", n, len(data))
		}
		changed := []byte(string(data))
		changed[n] ^= 1
		if _, ok := Decode(string(changed), 7); ok {
			t.Errorf("byte %d changed: got a contract", n)
		}
	}
}

// Decode finds each of several concatenated contracts by its source checksum.
func TestSeveral(t *testing.T) {
	var all []byte
	for source, name := range []string{"text", "any", "text"} {
		data, err := Encode(values()[name], uint32(source))
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, data...)
	}
	for source, name := range []string{"text", "any", "text"} {
		got, ok := Decode(string(all), uint32(source))
		if diff := cmp.Diff(values()[name], got, compareContracts); !ok || diff != "" {
			t.Errorf("source %d: found %t (-want +got):\n%s", source, ok, diff)
		}
	}
	if _, ok := Decode(string(all), 3); ok {
		t.Error("a source that none has: got a contract")
	}
}

// Encode returns an error for a value that Decode could not restore, instead of skipping it.
func TestUnknownType(t *testing.T) {
	c := &contract.Contract{Resources: map[string]*contract.Resource{"r": {Config: map[string]any{"max_msgs": 1}}}}
	_, err := Encode(c, 0)
	if want := "a value of type int in a field of type any cannot be encoded"; err == nil || err.Error() != want {
		t.Errorf("got error %v, want %s", err, want)
	}
}
