//go:build integration

package endpoint_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/aep"
)

func fixture(t *testing.T, name string, into any) string {
	t.Helper()
	text, err := os.ReadFile("../../../wire/aep/testdata/" + name)
	if err == nil && into != nil {
		err = json.Unmarshal(text, into)
	}
	natstest.OK(t, err)
	return string(text)
}

// testGolden posts the golden events. POST refuses the two commands among them, so the test stores those directly.
func testGolden(t *testing.T, s *aeptest.Space, i *aeptest.Instance) {
	s.Add("golden", "controller", "emits: [{capture: full}], views: [{party: golden, capture: full}], commands: [{verbs: [any]}]")
	p := as(t, s, i, "golden")
	golden := strings.Split(strings.TrimSpace(fixture(t, "golden.jsonl", nil)), "\n")
	aeptest.Same(t, 64, len(golden))
	live := p.stream("")
	var ofSessions []string
	for _, line := range golden {
		e, err := aep.Parse([]byte(line))
		natstest.OK(t, err)
		if e.Session != "" {
			ofSessions = append(ofSessions, line)
		}
		response := p.post(line, "Content-Type", "application/json")
		if !e.IsCommand() {
			wantAnswer(t, response, "202")
			continue
		}
		wantAnswer(t, response, "403 unauthorized")
		natstest.Must(i.Log.Send(t.Context(), i.Login("golden"), e, eventlog.Target{}))(t)
	}
	live.want(golden...)
	aeptest.Same(t, golden[:24], p.replay(after("s_8f2c", 0, -1)))
	aeptest.Same(t, slices.Sorted(slices.Values(ofSessions)), slices.Sorted(slices.Values(p.replay("from=all"))))
}

func testAttrMatch(t *testing.T, s *aeptest.Space, i *aeptest.Instance) {
	var cases struct {
		Match, Invalid []struct {
			Name   string
			Filter json.RawMessage
			Event  map[string]any
			Match  bool
		}
	}
	fixture(t, "attr-match.json", &cases)
	aeptest.Same(t, []int{14, 10}, []int{len(cases.Match), len(cases.Invalid)})
	p := as(t, s, i, "all")
	for n, c := range cases.Match {
		whole := func(id string, attributes ...map[string]any) string {
			e := map[string]any{"aep": "0.1", "id": fmt.Sprint(id, n), "time": "2026-07-03T10:00:00Z", "source": "aep://h/match", "agent": "a"}
			for _, more := range attributes {
				maps.Copy(e, more)
			}
			if !strings.HasPrefix(e["type"].(string), "agent.") {
				e["session"], e["seq"] = cmp.Or(e["session"], "match"), n
			}
			line, _ := json.Marshal(e)
			return string(line)
		}
		live := p.stream(query("filter", string(c.Filter)))
		// The marker is posted after the case's event, and matches every filter that the event does not.
		marker := whole("marker", map[string]any{"type": "attention.requested", "session": "s_8f2c", "step": "turn-3", "severity": "error"})
		line, want := whole("case", c.Event), marker
		if c.Match {
			want = line
		}
		p.emit(line, marker)
		if got := live.next(); got != want {
			t.Errorf("%s: got %s, want %s", c.Name, got, want)
		}
		live.body.Close()
	}
	for _, c := range cases.Invalid {
		aeptest.Same(t, c.Name+": 400 invalid-filter", c.Name+": "+answerOf(p.do("GET", "/stream?"+query("filter", string(c.Filter)), nil)))
	}
}

// testInvalid checks that invalid envelopes are refused. Invalid payloads and sequences pass, because a relay must not depend on data
// (AEP-0001 §5).
func testInvalid(t *testing.T, s *aeptest.Space, i *aeptest.Instance) {
	var invalid struct {
		Cases []struct {
			Name  string
			Event json.RawMessage
		}
	}
	fixture(t, "invalid.json", &invalid)
	aeptest.Same(t, 35, len(invalid.Cases))
	const ofEnvelopes = 17
	p := as(t, s, i, "coder")
	for n, c := range invalid.Cases {
		want := "202"
		if n < ofEnvelopes {
			want = "400 invalid-event"
		}
		if c.Event != nil {
			aeptest.Same(t, c.Name+": "+want, c.Name+": "+answerOf(p.post(string(c.Event), "Content-Type", "application/json")))
		}
	}
}
