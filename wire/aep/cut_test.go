package aep_test

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/cotalctl/cotalctl/internal/dev/test/seeded"
	"github.com/cotalctl/cotalctl/wire/aep"
	"github.com/cotalctl/cotalctl/wire/aep/check"
	"github.com/cotalctl/cotalctl/wire/aep/internal/schemas"
)

func TestCut(t *testing.T) {
	for _, c := range []struct{ name, eventType, data, want string }{
		{"gated fields go", "tool.requested", `{"tool":{"name":"Bash"},"args":{"c":"x"},"args_redacted":{},"args_digest":"d"}`,
			`{"tool":{"name":"Bash"},"args_digest":"d"}`},
		{"nested", "tool.failed", `{"tool":{"name":"B"},"error":{"message":"x"}}`, `{"tool":{"name":"B"},"error":{}}`},
		{"in arrays", "resource.retrieval.returned", `{"documents":[{"id":"1","content":"x","metadata":{"uri":"u"}},"x"]}`,
			`{"documents":[{"id":"1","metadata":{"uri":"u"}}]}`},
		{"an escaped name", "run.started", `{"\u0070rompt":"x"}`, `{}`},
		{"no annotation is metadata", "run.finished", `{"acme":{"a":"b"},"label":"l","duration_ms":1.0}`,
			`{"acme":{"a":"b"},"label":"l","duration_ms":1.0}`},
		{"another shape", "run.failed", `{"reason":{"a":"x"},"error":"x","duration_ms":"x"}`, `{}`},
		{"a request", "attention.requested",
			`{"kind":"input","prompt":"x","options":[{"label":"x","id":"pg"},{"label":["x"]}],"context":{},"respond_via":["oob"]}`,
			`{"kind":"input","prompt":"a requests input: Bash","options":[{"label":"pg","id":"pg"},{"label":"2"}],"respond_via":["oob"]}`},
		{"a form", "attention.requested", `{"prompt":1,"fields":[{"id":"db","label":"x","choices":[{"id":"1","label":"x"}]}]}`,
			`{"prompt":"a requests attention: Bash","fields":[{"id":"db","label":"db","choices":[{"id":"1","label":"1"}]}]}`},
		{"the hook receiver's member", "attention.requested", `{"cotalctl":{"shell":true,"cwd":"x","says":"x","whole":false}}`,
			`{"cotalctl":{"shell":true,"whole":false}}`},
		{"an answer", "attention.answered", `{"answer":{"option":"o","text":"x","values":{"s":"x","n":2,"b":false,"m":["x"],"o":{"a":"x"}}}}`,
			`{"answer":{"option":"o","values":{"n":2,"b":false}}}`},
		{"a command", "control.attention.respond", `{"answer":{"text":"x","values":"x"}}`, `{"answer":{}}`},
		{"a label that is not starred", "assessment.feedback.received", `{"label":"up","comment":"x"}`, `{"label":"up"}`},
		{"a vendor's type", "x.acme.tool.used", `{"n":1}`, ""},
		{"a reserved type", "message.user.submitted", `{"text":"x"}`, ""},
	} {
		event := func(level, data string) string {
			if data != "" {
				data = `,"data":` + data
			}
			return line(c.eventType, `,"z":1.0,"capture":"`+level+`"`+data+`,"subject":"Bash","epoch":0`)
		}
		full, redacted := parse(t, event("full", c.data)), parse(t, event("redacted", c.data))
		want := []string{event("metadata", c.want), event("metadata", c.want), event("metadata", c.want), event("none", "")}
		var got []string
		for _, e := range []*aep.Event{full.Cut(aep.Metadata), full.Cut(aep.Redacted), redacted.Cut(aep.Metadata), full.Cut(aep.None)} {
			got = append(got, string(e.Bytes()))
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s: %s", c.name, diff)
		}
		if full.Cut(aep.Full) != full || redacted.Cut(aep.Redacted) != redacted || redacted.Cut(aep.Full) != redacted {
			t.Errorf("%s: an event within the ceiling was rewritten", c.name)
		}
	}
	if got := parse(t, line("run.started", `,"data":{}`)).Cut(aep.None).Bytes(); string(got) != line("run.started", `,"capture":"none"`) {
		t.Errorf("an event without the attribute capture became %s", got)
	}
}

// instance generates a value for a JSON schema. Strings above the level metadata contain markers, so that the test can detect leaks.
func instance(t *rapid.T, schema map[string]any, level string) any {
	if needs, _ := schema["x-aep-capture"].(string); needs == "redacted" || needs == "full" {
		level = needs
	}
	comment, _ := schema["$comment"].(string)
	if strings.Contains(comment, "by exception") || strings.Contains(comment, "flat map") {
		level = "redacted"
	}
	text := map[string]string{"": "plain", "redacted": "FREE token=hunter2", "full": "FREE VERBATIM"}[level]
	if enum, ok := schema["enum"].([]any); ok {
		return enum[0]
	}
	switch schema["type"] {
	case "object":
		object := map[string]any{"more": text}
		properties, _ := schema["properties"].(map[string]any)
		required, _ := schema["required"].([]any)
		for _, name := range slices.Sorted(maps.Keys(properties)) {
			if slices.Contains(required, any(name)) || rapid.IntRange(0, 4).Draw(t, name) < 4 {
				object[name] = instance(t, properties[name].(map[string]any), level)
			}
		}
		return object
	case "array":
		items := schema["items"].(map[string]any)
		return []any{instance(t, items, level), instance(t, items, level)}
	case "integer", "number":
		return 1
	case "boolean":
		return true
	}
	if schema["format"] != nil {
		return "2026-07-03T10:00:00Z"
	}
	return text
}

func TestLoweringKeepsItsPromises(t *testing.T) {
	types := slices.Sorted(maps.Keys(schemas.Payloads()))
	if len(types) != 44 {
		t.Fatalf("%d schemas, want 44", len(types))
	}
	lower := func(t *rapid.T, eventType string) {
		var schema map[string]any
		_ = json.Unmarshal(schemas.Source(eventType), &schema)
		data, _ := json.Marshal(instance(t, schema, ""))
		text := line(eventType, `,"subject":"r1","capture":"full","data":`+string(data))
		if strings.HasPrefix(eventType, "agent.") {
			text = strings.Replace(text, `,"session":"s1","seq":7`, "", 1)
		}
		e := parse(t, text)
		cut, redacted := e.Cut(aep.Metadata), aep.Adapter{Ceiling: aep.Redacted}.Apply(e)
		for _, lowered := range []*aep.Event{e, cut, redacted, e.Cut(aep.None)} {
			if err := check.Payload(parse(t, string(lowered.Bytes()))); err != nil {
				t.Fatalf("%s: %v", lowered.Bytes(), err)
			}
		}
		count := func(e *aep.Event, word string) int { return bytes.Count(e.Bytes(), []byte(word)) }
		if count(cut, "FREE")+count(redacted, "VERBATIM")+count(redacted, "hunter2") > 0 ||
			count(cut, "plain") < count(e, "plain") || count(redacted, "token=") != count(e, "token=") {
			t.Fatalf("too much or too little stays of\n%s\n%s\n%s", text, cut.Data, redacted.Data)
		}
		for _, same := range [][2]*aep.Event{
			{cut, redacted.Cut(aep.Metadata)}, {cut, aep.Adapter{}.Apply(e)}, {cut, aep.Adapter{Ceiling: aep.Full}.Apply(cut)},
			{redacted, aep.Adapter{Ceiling: aep.Redacted}.Apply(redacted)}, {e.Cut(aep.None), cut.Cut(aep.None)},
		} {
			if !bytes.Equal(same[0].Bytes(), same[1].Bytes()) {
				t.Fatalf("two ways to one level differ:\n%s\n%s", same[0].Bytes(), same[1].Bytes())
			}
		}
	}
	seeded.Check(t, func(t *rapid.T) {
		start := rapid.IntRange(0, 10).Draw(t, "start")
		for i := start; i < len(types); i += 11 {
			lower(t, types[i])
		}
	})
}

func TestAdapter(t *testing.T) {
	adapter := aep.Adapter{Categories: map[string]aep.Capture{"attention": aep.Redacted, "state": aep.Full, "tool": aep.None}}
	for _, c := range []struct {
		eventType, level, data string
		capture                aep.Capture
		want                   string
	}{
		{"run.started", "full", `{"prompt":"x"}`, aep.Metadata, `{}`},
		{"run.started", "metadata", `{"prompt":"x"}`, aep.Metadata, `{}`},
		{"tool.requested", "full", `{"tool":{"name":"B"}}`, aep.None, ``},
		{"state.snapshot", "full", `{"state":{"token":"x"}}`, aep.Full, `{"state":{"token":"x"}}`},
		{"state.snapshot", "redacted", `{"state":{"token":"x"},"key":"token=k"}`, aep.Redacted, `{"state":{"token":"[REDACTED:secret]"},"key":"token=k"}`},
		{"attention.requested", "full", `{"prompt":"token=x","cotalctl":{"cwd":"/home/al/p"},"context":{},"passwd":"x"}`, aep.Redacted,
			`{"prompt":"token=[REDACTED:secret]","cotalctl":{"cwd":"~/p"},"passwd":"[REDACTED:secret]"}`},
		{"x.v.attention.noted", "full", `{"a":["b@example.org"]}`, aep.Redacted, `{"a":["[REDACTED:pii]"]}`},
		{"x.v.run.noted", "full", `{"a":"x"}`, aep.Metadata, ``},
		{"x.v.run.noted", "metadata", `{"a":"x"}`, aep.Metadata, `{"a":"x"}`},
	} {
		got := adapter.Apply(parse(t, line(c.eventType, `,"capture":"`+c.level+`","data":`+c.data)))
		if got.Capture != c.capture || string(got.Data) != c.want {
			t.Errorf("%s at %s: got %s", c.eventType, c.level, got.Bytes())
		}
	}
}

func TestAdapterKeepsChoicesOfAKnownForm(t *testing.T) {
	form := parse(t, golden(t)[26]).Form()
	for values, want := range map[string]string{
		`{"name":"api","staged":true,"regions":["1","3"],"db":"MariaDB"}`: `{"staged":true,"regions":["1","3"]}`,
		`{"name":1234,"regions":["1","x"],"db":"2","unknown":"1"}`:        `{"db":"2"}`,
	} {
		answer := parse(t, line("attention.answered", `,"capture":"full","data":{"answer":{"values":`+values+`}}`))
		if got := (aep.Adapter{}).ApplyAnswer(answer, form).Data; string(got) != `{"answer":{"values":`+want+`}}` {
			t.Errorf("%s: got %s", values, got)
		}
	}
}
