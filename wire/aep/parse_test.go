package aep_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/santhosh-tekuri/jsonschema/v6"
	"pgregory.net/rapid"

	"github.com/cotalctl/cotalctl/internal/dev/test/seeded"
	"github.com/cotalctl/cotalctl/wire/aep"
)

const head = `{"aep":"0.1","id":"e1","time":"2026-07-03T10:00:00Z","source":"aep://h/agent/a","agent":"a",`

// line returns an event of the session s1 with more attributes.
func line(eventType, more string) string {
	seq := `,"seq":7`
	if (&aep.Event{Type: eventType}).IsForeign() {
		seq = ""
	}
	return head + `"type":"` + eventType + `","session":"s1"` + seq + more + "}"
}

func parse(t rapid.TB, text string) *aep.Event {
	t.Helper()
	e, err := aep.Parse([]byte(text))
	if err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	return e
}

func testdata(t testing.TB, name string) []byte {
	t.Helper()
	text, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func golden(t testing.TB) []string {
	lines := strings.Split(strings.TrimSpace(string(testdata(t, "golden.jsonl"))), "\n")
	if len(lines) != 64 {
		t.Fatalf("%d golden events, want 64", len(lines))
	}
	return lines
}

var exported = cmpopts.IgnoreUnexported(aep.Event{})

func TestParseReadsEveryAttribute(t *testing.T) {
	trace := "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
	text := line("tool.completed", `, "subject":"B\u0061sh","run":"r","step":"st","\u0065poch":1e3,"cause":"c","traceparent":"`+trace+
		`","severity":"debug","capture":"full","a":"","b":-2.0,"c":true,"data":{"k": null}`)
	input := []byte(" " + text + "\r\n")
	got, err := aep.Parse(input)
	if err != nil {
		t.Fatal(err)
	}
	clear(input)
	want := &aep.Event{ID: "e1", Type: "tool.completed", Subject: "Bash", Time: "2026-07-03T10:00:00Z", Source: "aep://h/agent/a", Agent: "a",
		Session: "s1", Run: "r", Step: "st", Cause: "c", Traceparent: trace, Seq: 7, Epoch: 1000, Sequenced: true, Severity: aep.Debug,
		Capture: aep.Full, Extensions: map[string]any{"a": "", "b": int64(-2), "c": true}, Data: []byte(`{"k": null}`)}
	if diff := cmp.Diff(want, got, exported); diff != "" || string(got.Bytes()) != text {
		t.Errorf("%s\nbytes: %s", diff, got.Bytes())
	}
	if at := time.Date(2026, 7, 3, 10, 0, 0, 0, time.UTC); !got.Timestamp().Equal(at) {
		t.Errorf("Timestamp is %v", got.Timestamp())
	}
	if got, want := parse(t, line("run.started", ",\r\n \"a\": \"\\u0041 <\"")), line("run.started", `,"a":"\u0041 <"`); string(got.Bytes()) != want {
		t.Errorf("an event of several lines became %s", got.Bytes())
	}
}

func TestParseRefuses(t *testing.T) {
	with := func(more string) string { return line("run.started", more) }
	nested := func(n int) string { return `,"data":` + strings.Repeat(`{"a":`, n) + "1" + strings.Repeat("}", n) }
	parse(t, with(nested(aep.MaxDepth)+`,"epoch":9007199254740991`))
	long := strings.Repeat("k", 5000)
	for _, c := range [][2]string{
		{"", "not a JSON object"},
		{"[]", "not a JSON object"},
		{"{}", `"aep" is missing`},
		{head, "ends too early"},
		{with("") + "{}", "text follows"},
		{with("") + "\n" + with(""), "text follows"},
		{with(`,"\u0069d":"e2"`), `key "id" is repeated`},
		{with(",\n" + `"id":"e2"`), `key "id" is repeated`},
		{with(`,"data":{"a":[{"` + long + `":1,"` + long + `":1}]}`), "is repeated"},
		{with(`,"data":{"a":"` + "\xff" + `"}`), "UTF-8"},
		{with(`,"run":"\ud800"`), "surrogate"},
		{with(`,"run":null`), `"run" is null`},
		{with(`,"data":null`), `"data" is null`},
		{with(`,"run":""`), `"run" must be a string`},
		{with(`,"` + long + `":1`), "not a core attribute"},
		{with(`,"epoch":9007199254740992`), `"epoch" must be an integer`},
		{with(`,"epoch":1.00000000000000000001`), `"epoch" must be an integer`},
		{with(`,"epoch":1e-999`), `"epoch" must be an integer`},
		{with(`,"epoch":1e999999999`), `"epoch" must be an integer`},
		{with(nested(aep.MaxDepth + 1)), "at most 128 levels"},
		{strings.Replace(with(""), "10:00:00Z", "10:00:00,5Z", 1), `"time" must`},
		{strings.Replace(with(""), `"0.1"`, "0.1", 1), `"aep" must be the string`},
		{`{"new_name":[],"aep":"1.0"}`, "unsupported version"},
	} {
		_, err := aep.Parse([]byte(c[0]))
		if err == nil || !strings.Contains(err.Error(), c[1]) || len(err.Error()) > 200 ||
			errors.Is(err, aep.ErrVersion) != (c[1] == "unsupported version") {
			t.Errorf("%.200s: got %.300v, want %q", c[0], err, c[1])
		}
	}
}

func TestNew(t *testing.T) {
	for _, text := range golden(t) {
		want := parse(t, text)
		got, err := aep.New(*want)
		if err != nil {
			t.Fatal(err)
		}
		noSpace := cmp.Transformer("text", func(b []byte) string { return strings.ReplaceAll(string(b), " ", "") })
		if diff := cmp.Diff(want, got, exported, noSpace); diff != "" || string(want.Bytes()) != text {
			t.Errorf("%s: %s", text, diff)
		}
	}
	for want, edit := range map[string]func(*aep.Event){
		`"subject" is a core`: func(e *aep.Event) { e.Extensions = map[string]any{"subject": "x"} },
		`"A" is not a core`:   func(e *aep.Event) { e.Extensions = map[string]any{"A": "x"} },
		`"a" must be`:         func(e *aep.Event) { e.Extensions = map[string]any{"a": []int{1}} },
		`"data" must be one`:  func(e *aep.Event) { e.Data = []byte(`{},"run":"r"`) },
		`"capture" must be`:   func(e *aep.Event) { e.Capture = 9 },
		`"seq" must be left`:  func(e *aep.Event) { e.Type = "control.pause" },
	} {
		e := *parse(t, line("run.started", ""))
		edit(&e)
		if _, err := aep.New(e); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

// oracle returns a validator for the official JSON schema.
func oracle(t testing.TB) func(text []byte) error {
	compiler := jsonschema.NewCompiler()
	compiler.AssertFormat()
	schema, err := compiler.Compile("testdata/aep-event.schema.json")
	if err != nil {
		t.Fatal(err)
	}
	return func(text []byte) error {
		value, err := jsonschema.UnmarshalJSON(bytes.NewReader(text))
		if err != nil {
			return err
		}
		return schema.Validate(value)
	}
}

// candidates are values near the edge of each attribute's rule.
var candidates = map[string][]string{
	"aep": {`"0.1"`, `"0.10"`, `0.1`},
	"type": {`"agent.idle"`, `"agent"`, `"tool."`, `"tool..a"`, `"tool.a-b"`, `"tools.a"`, `"control.cancel"`, `"control.cancel.x"`,
		`"control.accepted"`, `"attention.routed"`, `"x.a-b.control.c"`, `"x.a.control"`, `"x.a.b-c.d"`, `"x..a.b"`, `"x.a.agent.b"`, `"run.a\n"`},
	"time": {`"2026-02-29T00:00:00Z"`, `"2028-02-29t00:00:00.123456789012z"`, `"2026-12-31T23:59:60Z"`, `"2026-12-31T22:59:60Z"`,
		`"2026-12-31T15:59:60-08:00"`, `"2026-01-01T24:00:00Z"`, `"2026-01-01T00:00:00"`, `"2026-01-01 00:00:00Z"`, `"2026-01-01T0:00:00Z"`,
		`"2026-01-01T00:00:00.Z"`, `"2026-01-01T00:00:00+24:00"`, `"2026-01-01T00:00:00+23:60"`, `"2026-01-01T00:00:00+0100"`},
	"source": {`"urn:a:b"`, `"a:"`, `"//h/a"`, `"/a"`, `"1a:b"`, `"aep://h:80/a?b#c"`, `"aep://h:x/"`, `"aep://u:p@h"`, `"aep://[::1]:1/"`,
		`"aep://[::1/"`, `"aep://::1/"`, `"aep://h/%zz"`, `"aep://h/%2F"`, `"aep://h/%2"`, `"aep://a b/"`, `"aep://h/a b/é"`, `"aep://h/\n"`},
	"traceparent": {`"00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"`, `"00-4BF92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"`},
	"severity":    {`"critical"`, `"Info"`}, "capture": {`"none"`, `"meta"`},
	"seq": {"0", "-0", "-1", "1.0", "1e3", "10e-1", "1.5", "15e-1", "0.0e5"}, "epoch": {"2", "-1"},
	"id": nil, "subject": nil, "agent": nil, "session": nil, "run": nil, "step": nil, "cause": nil, "data": nil,
	"acme": {"-3", "0.5", "2.50e2"}, "a2345678901234567890": nil, "a23456789012345678901": nil, "a_b": nil, "": nil,
}

func TestParseAgreesWithTheSchema(t *testing.T) {
	verdict, lines, names := oracle(t), golden(t), slices.Sorted(maps.Keys(candidates))
	values := func(name string) []string {
		return slices.Concat(candidates[name], []string{"", `""`, `"x"`, "null", "true", "1", "{}", "[]"}) // "" removes the attribute
	}
	agree := func(t rapid.TB, base string, edits map[string]string) {
		var event map[string]json.RawMessage
		if err := json.Unmarshal([]byte(base), &event); err != nil {
			t.Fatal(err)
		}
		for name, value := range edits {
			if event[name] = json.RawMessage(value); value == "" {
				delete(event, name)
			}
		}
		text, _ := json.Marshal(event)
		if _, err := aep.Parse(text); (err == nil) != (verdict(text) == nil) {
			t.Errorf("%s\nParse: %v\nschema: %v", text, err, verdict(text))
		}
	}
	for _, base := range []string{line("run.started", ""), line("control.pause", ""), head + `"type":"agent.idle"}`} {
		for _, name := range names {
			for _, value := range values(name) {
				agree(t, base, map[string]string{name: value})
			}
		}
	}
	seeded.Check(t, func(t *rapid.T) {
		edits := map[string]string{}
		for _, name := range rapid.SliceOfN(rapid.SampledFrom(names), 0, 3).Draw(t, "names") {
			edits[name] = rapid.SampledFrom(values(name)).Draw(t, name)
		}
		agree(t, rapid.SampledFrom(lines).Draw(t, "base"), edits)
	})
}

// FuzzParse leaves the source out of the comparison: the library asks net/url, which differs from RFC 3986 in both directions.
func FuzzParse(f *testing.F) {
	verdict := oracle(f)
	for _, text := range golden(f) {
		f.Add([]byte(text))
	}
	stricter := []string{"doubled", "UTF-8", "surrogate", "2^53", "levels", `"source"`, `"time"`}
	f.Fuzz(func(t *testing.T, text []byte) {
		e, err := aep.Parse(text)
		if err != nil {
			if !slices.ContainsFunc(stricter, func(s string) bool { return strings.Contains(err.Error(), s) }) && verdict(text) == nil {
				t.Fatalf("the schema accepts it, Parse: %v", err)
			}
			return
		}
		if err := verdict(text); err != nil && !strings.Contains(err.Error(), "'/source'") {
			t.Fatalf("Parse accepts it, the schema: %v", err)
		}
		for _, lowered := range []*aep.Event{e, e.Cut(aep.Metadata), e.Cut(aep.None), aep.Adapter{Ceiling: aep.Redacted}.Apply(e)} {
			if diff := cmp.Diff(lowered, parse(t, string(lowered.Bytes())), exported); diff != "" || bytes.ContainsAny(lowered.Bytes(), "\r\n") {
				t.Fatalf("%q: %s", lowered.Bytes(), diff)
			}
		}
	})
}
