package check

import (
	"bytes"
	"encoding/json"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	library "github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/wire/aep"
	"github.com/cotalctl/cotalctl/wire/aep/internal/schemas"
)

func decodeExactly(text []byte) any {
	value, err := library.UnmarshalJSON(bytes.NewReader(text))
	must.OK(err)
	return value
}

func oracle(source []byte) *library.Schema {
	c := library.NewCompiler()
	c.AssertFormat()
	must.OK(c.AddResource("aep:///payload", decodeExactly(source)))
	return c.MustCompile("aep:///payload")
}

// samples has values for each type, and at "" values of any type. Numbers are checked as doubles, so unlike the library Payload takes
// 1.00000000000000000001 for an integer, and -1e-400 for 0. No sample is such a number.
var samples = decodeExactly([]byte(`{
	"": [null, true, 1, -1, 0.5, -1e400, "secret", [], [1], {}, {"a": "secret"}],
	"boolean": [true, false],
	"integer": [0, -0, 1, 1.0, 1e2, 101, 18446744073709551616, 1e400],
	"number": [0, 0.5, 1, 100, 100.5, 1e400],
	"string": ["", "secret", "2026-01-02T03:04:05Z", "2026-02-30T03:04:05Z"]
}`)).(map[string]any)

// drawValue returns a value that mostly fits a schema.
func drawValue(random *rand.Rand, schema any) any {
	keywords, _ := schema.(map[string]any)
	kind, _ := keywords["type"].(string)
	choices := samples[kind]
	switch {
	case random.IntN(14) == 0:
		choices = samples[""]
	case keywords["enum"] != nil:
		choices = keywords["enum"]
	case kind == "array":
		items := make([]any, random.IntN(3))
		for i := range items {
			items[i] = drawValue(random, keywords["items"])
		}
		return items
	case kind == "object" || keywords["properties"] != nil:
		members := map[string]any{}
		properties, _ := keywords["properties"].(map[string]any)
		for _, name := range slices.Sorted(maps.Keys(properties)) {
			if random.IntN(8) > 0 {
				members[name] = drawValue(random, properties[name])
			}
		}
		return members
	}
	list := choices.([]any)
	return list[random.IntN(len(list))]
}

func TestPayloadAgainstTheLibrary(t *testing.T) {
	const rounds = 300
	random := rand.New(rand.NewPCG(2020, 12))
	for _, eventType := range slices.Sorted(maps.Keys(schemas.Payloads())) {
		reference := oracle(schemas.Source(eventType))
		schema := decodeExactly(schemas.Source(eventType))
		valid := 0
		for range rounds {
			data, err := json.Marshal(drawValue(random, schema))
			must.OK(err)
			want := reference.Validate(decodeExactly(data))
			got := Payload(&aep.Event{Type: eventType, Subject: "s", Capture: aep.Full, Data: data})
			v, violated := errors.AsType[*Violation](got)
			if violated != (want != nil) || violated && (v.Rule != Schema || strings.Contains(v.Detail, "secret")) {
				t.Fatalf("%s %s: got %v, want the verdict of %v without a value", eventType, data, got, want)
			}
			if got == nil {
				valid++
			}
		}
		if min(valid, rounds-valid) < 5 {
			t.Errorf("%s: %d of %d payloads are valid, want at least 5 of each verdict", eventType, valid, rounds)
		}
	}
}

func TestDateTimeAgainstTheLibrary(t *testing.T) {
	reference := oracle([]byte(`{"format":"date-time"}`))
	texts := []string{""}
	for _, endings := range [][]string{
		{"2024-02-29", "2026-02-29", "0000-01-01", "9999-12-31", "2026-13-01", "2026-1-01"},
		{"T", "t", " "},
		{"00:00", "23:59", "15:59", "00:29", "23:58", "24:00", "12:60", "1:00"},
		{":00", ":60", ":61", ":60.5", ":59.1234567890123", ":00.", ":00,5", ""},
		{"Z", "z", "-00:00", "-08:00", "+00:30", "+23:59", "-23:59", "+24:00", "+00:60", "+0100", "Z\n", ""},
	} {
		var longer []string
		for _, text := range texts {
			for _, ending := range endings {
				longer = append(longer, text+ending)
			}
		}
		texts = longer
	}
	valid := 0
	for _, text := range texts {
		want := reference.Validate(text) == nil
		if got := isDateTime(text); got != want {
			t.Errorf("%q: got %t, want %t", text, got, want)
		}
		if want {
			valid++
		}
	}
	if valid < 400 {
		t.Errorf("got %d valid times, want at least 400", valid)
	}
	// The library takes a sign for a digit, which RFC 3339 does not allow.
	if text := "2026-01-02T+3:04:05Z"; isDateTime(text) || reference.Validate(text) != nil {
		t.Errorf("%q: want only the library to accept it", text)
	}
}
