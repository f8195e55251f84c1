package aep_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/wire/aep"
)

func TestFilterFixtures(t *testing.T) {
	var corpus struct {
		Match, Invalid []struct {
			Name          string
			Filter, Event json.RawMessage
			Match         bool
		}
	}
	if err := json.Unmarshal(testdata(t, "attr-match.json"), &corpus); err != nil || len(corpus.Match) != 14 || len(corpus.Invalid) != 10 {
		t.Fatal("the corpus is incomplete", err)
	}
	for _, c := range corpus.Match {
		var e aep.Event // the corpus has partial events, which Parse would refuse
		if json.Unmarshal(c.Event, &e) != nil || json.Unmarshal(c.Event, &e.Extensions) != nil {
			t.Fatal(c.Name)
		}
		if f, err := aep.ParseFilter(c.Filter); err != nil || f.Match(&e) != c.Match {
			t.Errorf("%s: want %v, error %v", c.Name, c.Match, err)
		}
	}
	reasons := []string{"not filterable", "not filterable", "not filterable", "not filterable", "not filterable",
		"does not end a pattern", "not an attribute", "gte, lte", "only type", "empty array"}
	for i, c := range corpus.Invalid {
		if _, err := aep.ParseFilter(c.Filter); err == nil || !strings.Contains(err.Error(), reasons[i]) {
			t.Errorf("%s: got %v, want %s", c.Name, err, reasons[i])
		}
	}
}

func TestFilter(t *testing.T) {
	e := parse(t, line("run.step.started", `,"subject":"*.go","n":1,"s":"1","b":false,"empty":""`))
	for want, filters := range map[string][]string{
		"match": {`{"type":"run.step.*"}`, `{"type":["tool.failed","run.*"]}`, `{"n":1.0,"s":"1","b":false,"empty":""}`, `{"n":["x",true,1]}`,
			`{"capture":"metadata","severity":["info"]}`, `{"severity":{"lte":"info"}}`, `{"subject":"*.go"}`, `{"id":"e1","source":"aep://h/agent/a"}`},
		"miss": {`{"type":"run.step.started.*"}`, `{"type":"ru.*"}`, `{"type":"run"}`, `{"n":"1"}`, `{"s":1}`, `{"b":0}`, `{"epoch":"0"}`,
			`{"run":""}`, `{"other":false}`, `{"agent":"a","n":2}`, `{"severity":{"gte":"error","lte":"debug"}}`, `{"severity":"fatal"}`},
		"invalid": {``, `null`, `[]`, `{}{}`, `{"n":null}`, `{"n":1.5}`, `{"n":[[1]]}`, `{"n":1,"n":2}`, `{"n":{"gte":"info"}}`, `{"":1}`,
			`{"type":".*"}`, `{"type":"run*"}`, `{"type":"*.x.*"}`, `{"type":["run.*","*"]}`, `{"severity":{}}`, `{"severity":{"gte":"x"}}`,
			`{"severity":{"gte":"info","gt":"info"}}`, `{"severity":{"gte":1}}`, `{"s":"` + strings.Repeat("x", aep.MaxFilter) + `"}`},
	} {
		for _, text := range filters {
			f, err := aep.ParseFilter([]byte(text))
			got := map[bool]string{true: "match", false: "miss"}[f.Match(e)]
			if err != nil {
				got = "invalid"
			}
			if got != want {
				t.Errorf("%.80s: got %s, want %s (%v)", text, got, want, err)
			}
		}
	}
}

func TestFilterSessions(t *testing.T) {
	f, _ := aep.ParseFilter([]byte(`{"agent":"x","session":["b",1,"a","b",""]}`))
	if sessions, confined := f.Sessions(); !confined || !cmp.Equal(sessions, []string{"a", "b"}) {
		t.Errorf("got %q, %v", sessions, confined)
	}
	if _, confined := (aep.Filter{}).Sessions(); confined {
		t.Error("the zero Filter is confined")
	}
}

func TestPositions(t *testing.T) {
	want := []aep.Position{{Session: "a:b", Seq: -1}, {Session: "s", Epoch: 2, Seq: 3}}
	got, all, err := aep.ParseFrom([]byte(`[{"session":"a:b","seq":-1}, {"session":"s","epoch":2,"seq":3,"sub":"x"}]`))
	if diff := cmp.Diff(want, got); diff != "" || all || err != nil {
		t.Error(diff, all, err)
	}
	for _, p := range want {
		if got, err := aep.ParsePosition(p.String()); got != p || err != nil {
			t.Errorf("%s: got %v, %v", p, got, err)
		}
	}
	if want[1].Compare(aep.Position{Epoch: 1, Seq: 9}) != 1 || want[0].Compare(aep.Position{}) != -1 {
		t.Error("positions are not ordered by epoch, then seq")
	}
	for _, text := range []string{`all`, `"all"`} {
		if _, all, err := aep.ParseFrom([]byte(text)); !all || err != nil {
			t.Errorf("%s: got %v, %v", text, all, err)
		}
	}
	for _, text := range []string{``, `"any"`, `{}`, `[1]`, `[{}]`, `[{"session":"s"}]`, `[{"seq":1}]`, `[{"session":"s","seq":-2}]`,
		`[{"session":"s","seq":"1"}]`, `[{"session":"s","seq":1,"epoch":null}]`, `[{"session":"s","seq":1,"epoch":-1}]`, `[]x`} {
		if _, _, err := aep.ParseFrom([]byte(text)); err == nil {
			t.Errorf("ParseFrom accepts %s", text)
		}
	}
	for _, text := range []string{"", "1", "0:1", ":0:1", "s:0:", "s:x:1", "s:-1:0", "s:0:-2", "s:0:1.5", "s:0:0x1p2", "s:0:1_0"} {
		if _, err := aep.ParsePosition(text); err == nil {
			t.Errorf("ParsePosition accepts %s", text)
		}
	}
}

func FuzzSubscription(f *testing.F) {
	e := parse(f, line("run.started", `,"n":1`))
	for _, seed := range []string{`{"type":["run.*"],"severity":{"gte":"info"},"session":"s1"}`, `[{"session":"s","epoch":1,"seq":2}]`, "a:b:0:1"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if filter, err := aep.ParseFilter([]byte(text)); err == nil {
			if sessions, confined := filter.Sessions(); !json.Valid([]byte(text)) || filter.Match(e) && confined && len(sessions) == 0 {
				t.Fatal("the filter is no JSON, or matches outside its sessions")
			}
		}
		from, _, _ := aep.ParseFrom([]byte(text))
		if p, err := aep.ParsePosition(text); err == nil {
			from = append(from, p)
		}
		for _, p := range from {
			if again, err := aep.ParsePosition(p.String()); again != p {
				t.Fatalf("%v became %v: %v", p, again, err)
			}
		}
	})
}
