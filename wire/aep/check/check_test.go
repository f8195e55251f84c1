package check_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/wire/aep"
	"github.com/cotalctl/cotalctl/wire/aep/check"
)

// faults returns the number, rule and error of each invalid event.
func faults(events []json.RawMessage) (found []string) {
	var stream check.Stream
	for i, text := range events {
		e, err := aep.Parse(text)
		if err == nil {
			err = stream.Add(e)
		}
		if v, ok := errors.AsType[*check.Violation](err); ok {
			found = append(found, fmt.Sprintf("%d %s: %v", i+1, v.Rule, v))
		} else if err != nil {
			found = append(found, fmt.Sprintf("%d %v", i+1, err))
		}
	}
	return found
}

func TestGoldenEventsPassTwice(t *testing.T) {
	text, err := os.ReadFile("../testdata/golden.jsonl")
	var events []json.RawMessage
	for line := range strings.Lines(string(text) + string(text)) {
		events = append(events, json.RawMessage(line))
	}
	if found := faults(events); err != nil || len(events) != 2*64 || found != nil {
		t.Errorf("%d events, %v: %q", len(events), err, found)
	}
}

func TestInvalidFixturesFailForTheirReason(t *testing.T) {
	reasons := []string{
		`1 attribute "session" is missing`, `1 attribute "seq" is missing`, `1 attribute "session" must be left out`,
		`1 attribute "seq" must be left out of agent`, `1 attribute "seq" must be left out of commands`, `1 attribute "seq" must be left out of commands`,
		`1 attribute "type"`, `1 attribute "type"`, `1 attribute "type"`, `1 attribute "type"`,
		`1 attribute "acmeveryveryverylongext1" is not a core`, `1 attribute "acmemeta" must be a string`, `1 attribute "acme_ext" is not a core`,
		`1 attribute "severity"`, `1 attribute "traceparent"`, `1 attribute "aep" has the unsupported version`, `1 attribute "seq" must be an integer`,
		"1 schema: data.fields.0.choices is missing", "2 choice", "3 terminal: the run", "2 terminal: the run", "2 pending", "2 identity",
		"2 order", "2 order", "3 ack", "3 ack", "2 terminal: the session", "1 schema: data.state must be one of", "1 schema: data.state is missing",
		"1 schema: data.status must be one of", "1 schema: data.estimated_token_count must have the type integer, not string", "1 schema: data.delta must have the type array, not string",
		"1 schema: data.cost.currency is missing", "1 schema: data.cost.total must have the type number, not string",
	}
	var corpus struct {
		Cases []struct {
			Name   string
			Event  json.RawMessage
			Events []json.RawMessage
		}
	}
	text, _ := os.ReadFile("../testdata/invalid.json")
	if err := json.Unmarshal(text, &corpus); err != nil || len(corpus.Cases) != len(reasons) {
		t.Fatalf("%d cases and %d reasons: %v", len(corpus.Cases), len(reasons), err)
	}
	for i, c := range corpus.Cases {
		if c.Event != nil {
			c.Events = append(c.Events, c.Event)
		}
		if found := faults(c.Events); len(found) != 1 || !strings.HasPrefix(found[0], reasons[i]) {
			t.Errorf("%s: got %q, want %s", c.Name, found, reasons[i])
		}
	}
}

func TestRulesWithoutAFixture(t *testing.T) {
	const form = `"type":"attention.requested","data":{"kind":"form","prompt":"p","fields":[{"id":"s","type":"string","label":"s"},` +
		`{"id":"m","type":"select","multi":true,"label":"m","choices":[{"id":"1","label":"1"}]}]}`
	answer := func(values string) string {
		return `"type":"attention.answered","subject":"0","data":{"answer":{"values":` + values + `}}`
	}
	for _, c := range []struct {
		events []string
		want   string
	}{
		{[]string{`"type":"run.unheard_of","data":{"a":1}`, `"type":"tool.failed","capture":"none"`, `"type":"run.finished"`, `"type":"run.finished"`}, ""},
		{[]string{`"type":"x.v.run.a","capture":"none","data":{"a":1}`}, "1 capture"},
		{[]string{`"type":"resource.retrieval.returned","capture":"redacted","data":{"documents":[{"content":"x"}]}`}, "1 capture: data.documents.0.content"},
		{[]string{`"type":"progress.status","data":{"percent":101}`}, "1 schema: data.percent violates the keyword maximum"},
		{[]string{`"type":"attention.requested","data":{"kind":"auth","prompt":"p","expires_at":"soon"}`}, "1 schema: data.expires_at violates the keyword format"},
		{[]string{`"type":"attention.timeout"`}, "1 subject"},
		{[]string{form, answer(`{"m":["1"]}`), `"type":"attention.timeout","subject":"0"`, `"type":"session.ended"`}, ""},
		{[]string{form, answer(`{"m":["1","2"]}`)}, "2 choice"},
		{[]string{form, answer(`{"s":"x"}`)}, "2 capture"},
		{[]string{form, answer(`{}`), `"type":"session.ended"`}, "3 pending"},
	} {
		var events []json.RawMessage
		for i, more := range c.events {
			events = append(events, fmt.Appendf(nil,
				`{"aep":"0.1","id":"%d","time":"2026-07-03T10:00:00Z","source":"a:b","agent":"a","session":"s","seq":%[1]d,%s}`, i, more))
		}
		if got := strings.Join(faults(events), "; "); !strings.HasPrefix(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", c.events, got, c.want)
		}
	}
}
