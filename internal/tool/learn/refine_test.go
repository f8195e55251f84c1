package learn

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

func TestRefine(t *testing.T) {
	type outcome struct {
		Added                string
		Refined, Unexplained bool
	}
	const readS = "pub $JS.API.INFO; pub $JS.API.STREAM.INFO.S"
	for name, tc := range map[string]struct {
		use, runs string
		want      outcome
	}{
		"equal runs":        {"{publish: a.>}", "pub a.x | pub a.x", outcome{Added: "publish: a.x", Refined: true}},
		"a partial run":     {"{publish: a.>}", "pub a.x | pub a.x; fail", outcome{}},
		"an unused family":  {"{publish: a.>}, {publish: c.>}", "pub a.x | pub a.x", outcome{Unexplained: true}},
		"another direction": {"{publish: a.>}, {subscribe: a.>}", "pub a.x | pub a.x", outcome{Unexplained: true}},
		"a used store":      {"{stream: S, do: read}", readS + " | " + readS, outcome{Added: "inspect: S", Refined: true}},
		"an unused store":   {"{stream: S, do: read}, {stream: T, do: read}", readS + " | " + readS, outcome{Unexplained: true}},
		"an id within use":  {"{publish: a.>}", "pub a.x.c | pub a.y.c", outcome{Added: "publish: a.*.c", Refined: true}},
		"an id beyond use":  {"{publish: a.x.>}", "pub a.x.c | pub a.y.c", outcome{Added: "-publish a.y.c"}},
		"two families":      {"{publish: a.x.>}, {publish: a.y.>}", "pub a.x.c; pub a.y.d | pub a.y.c; pub a.y.d", outcome{}},
		"only in the first run": {"{publish: a.>}, {publish: c.>}", "pub a.x; pub c.x.y | pub a.x",
			outcome{Added: "publish: c.>; publish: a.x", Refined: true}},
	} {
		t.Run(name, func(t *testing.T) {
			r := learnRuns(t, shop+tightened("    use: ["+tc.use+"]\n"), tc.runs, [3]Source{})
			unexplained := strings.Contains(strings.Join(r.Notes, "\n"), "no remembered run needs this item of use")
			if diff := cmp.Diff(tc.want, outcome{summary(r), slices.Contains(r.Refined, "app"), unexplained}); diff != "" {
				t.Errorf("(-want +got):\n%s%s", diff, policyfiles.Text(r.Files))
			}
		})
	}
}

// tightened ends shop with a ceiling, more lines of its profile, and a user that has a login.
func tightened(lines string) string {
	return "    at_most: {}\n" + lines + "users:\n  app: {app: {login: app}}\n"
}

func TestRecreateDurableByLibrary(t *testing.T) {
	type allowed struct{ SameFilter, OtherFilter, Legacy, OtherName bool }
	for lang, want := range map[string]allowed{
		"go":      {SameFilter: true},
		"nats.js": {SameFilter: true, OtherFilter: true, Legacy: true},
	} {
		t.Run(lang, func(t *testing.T) {
			const steps = "pub $JS.API.CONSUMER.INFO.S.work; pub $JS.API.CONSUMER.MSG.NEXT.S.work"
			j, seen := run{policy: shop + tightened(""), steps: steps}.record(t)
			seen.Programs[0].Lang = lang
			seen.Programs[0].Operations[0].Filters = []string{"s.a"}
			r := must.Get(j.Learn(t.Context(), seen, Options{Ask: func(Question) Answer { return No }}))
			may := func(request string) bool {
				judge, sent := run{policy: string(policyfiles.Text(r.Files)), steps: "pub $JS.API.CONSUMER." + request}.record(t)
				refused, _, err := judge.Check(sent)
				must.OK(err)
				return len(refused) == 0
			}
			got := allowed{may("CREATE.S.work.s.a"), may("CREATE.S.work.s.b"), may("DURABLE.CREATE.S.work"), may("DURABLE.CREATE.S.other")}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("(-want +got):\n%s%s", diff, policyfiles.Text(r.Files))
			}
		})
	}
}
