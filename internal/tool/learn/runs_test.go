package learn

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// learnRuns learns from runs that are separated by "|", each with the files of the one before, and returns the last result.
func learnRuns(t *testing.T, policy, runs string, sources [3]Source) *Result {
	t.Helper()
	now := time.Date(2026, time.May, 1, 0, 0, 0, 0, time.UTC)
	result := &Result{Files: policyfiles.Parse("p.yaml", []byte(policy))}
	for i, steps := range strings.Split(runs, " | ") {
		j, seen := run{policy: string(policyfiles.Text(result.Files)), steps: steps}.record(t)
		earlier := must.Get(ParseRuns(result.Runs.Encode()))
		opts := Options{Earlier: earlier, Source: sources[i], Now: now, Ask: func(Question) Answer { return No }}
		result = must.Get(j.Learn(t.Context(), seen, opts))
	}
	return result
}

func TestCompareRuns(t *testing.T) {
	const ceiling = "    at_most: {}\n"
	const acme = "  other: {subscribe: [acme.pay.>, acme.mail.>, acme.news.>]}\n"
	commands := [3]Source{{Command: "a"}, {Command: "b"}}
	oneLog := [3]Source{{Log: "a"}, {Log: "a"}}
	twoLogs := [3]Source{{Log: "a"}, {Log: "b"}}
	type outcome struct{ Added, Removed, Unconfirmed string }
	for name, tc := range map[string]struct {
		lines, runs string
		sources     [3]Source
		want        outcome
	}{
		"one run": {runs: "pub a.x", want: outcome{"publish: a.x", "", "publish a.x"}},
		"a final * that became >": {runs: "sub a.x.*; sub a.*.b.c | sub a.y.*; sub a.*.b.c",
			want: outcome{"subscribe: a.*.>", "a.x.>", ""}},
		"one number":         {runs: "pub a.17", want: outcome{"publish: a.17", "", "publish a.17"}},
		"equal runs":         {runs: "pub a.x | pub a.x"},
		"one token":          {runs: "pub a.x.c | pub a.y.c", want: outcome{"publish: a.*.c", "a.x.c", ""}},
		"two tokens":         {runs: "pub a.x.v | pub a.y.w", want: outcome{"publish: a.y.w", "", "publish a.x.v, publish a.y.w"}},
		"two under at_most":  {lines: ceiling, runs: "pub a.x.c.v | pub a.y.c.w", want: outcome{"publish: a.*.c.*", "a.x.c.v", ""}},
		"a third run":        {runs: "pub a.x | pub a.y | pub a.z"},
		"the first token":    {runs: "pub x.a | pub y.a", want: outcome{"publish: y.a", "", "publish x.a, publish y.a"}},
		"another length":     {runs: "pub a.x | pub a.y.z", want: outcome{"publish: a.y.z", "", "publish a.x, publish a.y.z"}},
		"another direction":  {runs: "pub a.x | sub a.y", want: outcome{"subscribe: a.y", "", "publish a.x, subscribe a.y"}},
		"one more word":      {runs: "pub a.x | pub a.x; pub a.y", want: outcome{"publish: a.y", "", "publish a.y"}},
		"a confirmed word":   {runs: "pub a.x | pub a.x | pub a.y", want: outcome{"publish: a.y", "", "publish a.y"}},
		"a partial run":      {runs: "pub a.x | pub a.y; fail", want: outcome{"publish: a.y", "", "publish a.x, publish a.y"}},
		"a queue group":      {runs: "sub a x | sub a y", want: outcome{"subscribe: a", "{subject: a, queue: x}", ""}},
		"a line by hand":     {lines: "    publish: a.x\n", runs: "pub a.x | pub a.y", want: outcome{"publish: a.y", "", "publish a.y"}},
		"another command":    {runs: "pub a.x | pub a.y", sources: commands, want: outcome{"publish: a.y", "", "publish a.x, publish a.y"}},
		"that under at_most": {lines: ceiling, runs: "pub a.x | pub a.y", sources: commands, want: outcome{"publish: a.*", "a.x", ""}},
		"the same log":       {runs: "pub a.x | pub a.x", sources: oneLog, want: outcome{"", "", "publish a.x"}},
		"another log":        {runs: "pub a.x | pub a.x", sources: twoLogs},
		"a log that repeats": {runs: "pub a.x | pub a.x; pub a.x", sources: oneLog},
		"a log that differs": {runs: "pub a.x | pub a.x; pub a.y", sources: oneLog, want: outcome{"publish: a.*", "a.x", ""}},
		"ids that grow": {lines: ceiling, runs: "pub a.x | pub a.x; pub a.y | pub a.x; pub a.y; pub a.z",
			want: outcome{"publish: a.*", "a.y", ""}},
		"growth without at_most": {runs: "pub a.x | pub a.x; pub a.y | pub a.x; pub a.y; pub a.z",
			want: outcome{"publish: a.z", "", "publish a.z"}},
		"one new key": {lines: ceiling, runs: "pub $KV.b.x | pub $KV.b.x; pub $KV.b.y",
			want: outcome{"kv: {bucket: b, keys: y, do: write}", "", "publish $KV.b.y"}},
		"a number before a date": {runs: "pub a.17.2026.5",
			want: outcome{"publish: a.17.*.*", "", "publish a.17.*.*"}},
		"a guessed family": {lines: ceiling + acme, runs: "pub acme.ann.new | pub acme.bob.new",
			want: outcome{"publish: acme.*.new", "acme.ann.new", ""}},
		"a stated family": {lines: ceiling + acme, runs: "pub acme.pay.new | pub acme.mail.new",
			want: outcome{"publish: acme.mail.new", "", "publish acme.mail.new, publish acme.pay.new"}},
		"the nearest": {runs: "pub a.x.c; pub a.x.d | pub a.y.d; pub a.y.c",
			want: outcome{"publish: a.*.c; publish: a.*.d", "a.x.c, a.x.d", ""}},
	} {
		t.Run(name, func(t *testing.T) {
			r := learnRuns(t, shop+tc.lines, tc.runs, tc.sources)
			var removed, once []string
			for _, c := range r.Removed {
				removed = append(removed, c.Value)
			}
			for _, d := range r.Unconfirmed {
				once = append(once, d.Operations...)
			}
			if diff := cmp.Diff(tc.want, outcome{summary(r), strings.Join(removed, ", "), strings.Join(once, ", ")}); diff != "" {
				t.Errorf("(-want +got):\n%s%s", diff, policyfiles.Text(r.Files))
			}
		})
	}
}

func TestParseRuns(t *testing.T) {
	const (
		operation = `{"kind":"publish","subject":"a.x","line":["publish","a.x"]}`
		file      = `{"schema":"cotalctl/learn-runs/v1","profiles":{"app":{"operations":[` + operation + `]}}}`
		damaged   = "it is damaged"
	)
	for name, tc := range map[string]struct{ old, with, want string }{
		"intact":            {"", "", ""},
		"byte order mark":   {"", "\ufeff", ""},
		"empty":             {file, "", damaged},
		"later version":     {"v1", "v2", `its schema is "cotalctl/learn-runs/v2", not cotalctl/learn-runs/v1`},
		"null profile":      {`"app"`, `"web":null,"app"`, damaged},
		"unknown kind":      {"publish", "shout", damaged},
		"invalid subject":   {"a.x", "a..x", damaged},
		"control character": {"a.x", `a.\u001b`, damaged},
		"line of a deny":    {`["publish"`, `["deny"`, damaged},
		"line of a ceiling": {`["publish"`, `["at_most"`, damaged},
		"at the limit":      {"[", "[" + strings.Repeat(operation+",", maxRemembered-1), ""},
		"over the limit":    {"[", "[" + strings.Repeat(operation+",", maxRemembered), damaged},
	} {
		got := ""
		if _, err := ParseRuns([]byte(strings.Replace(file, tc.old, tc.with, 1))); err != nil {
			got = err.Error()
		}
		if diff := cmp.Diff(tc.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
