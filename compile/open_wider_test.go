package compile_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// TestWiderIsNoRow checks that an entry widened by a wildcard is attributed to no row, unless the row's grammar admits that wildcard.
// Otherwise a row's residual could excuse a permission that the row does not give.
func TestWiderIsNoRow(t *testing.T) {
	t.Parallel()
	// By row, the prefixes below which it may give wildcards: for a channel, an event topic or a whole endpoint.
	admitted := map[string][]string{
		"CHAT-HISTORY": {"$JS.API.CONSUMER.CREATE.CHAT_main."}, "CHAT-LIVE": {"cotal.main.chat.*.*."}, "CHAT-POST": {"cotal.main.chat."},
		"READER-HISTORY": {"$JS.API.CONSUMER.CREATE.CHAT_main."},
		"EP-EVENTS":      {"cotal.main.epe."}, "PROV-EVE": {"$JS.API.CONSUMER.CREATE.EPE_main."},
		"EP-ONE-WHOLE": {"cotal.main.ep.one.delivery.*.self.", "cotal.main.ep.one.manager.*.self."},
	}
	c := embedded(t)
	tried, wide := 0, 0
	for _, topology := range c.Topologies {
		e := compile.NewEvaluator(c, topology)
		for _, name := range slices.Sorted(maps.Keys(c.Profiles)) {
			profile := c.Profiles[name]
			sample := compile.SamplesOf(c, profile, "main", 0, nil)[0]
			set, err := e.Open(profile, "main", statedOf(sample.Input))
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			scope, err := compile.NewScope(c, topology, profile, sample.Input)
			if err != nil || len(set.Unreached()) > 0 {
				t.Fatalf("%s: unreached %v, %v", name, set.Unreached(), err)
			}
			for _, account := range compile.Accounts(c, topology, profile) {
				grants, err := compile.Resolve(scope, account)
				if err != nil {
					t.Fatal(err)
				}
				for _, g := range grants {
					if g.Deny {
						continue
					}
					if rows := set.Rows(g.Dir, false, g.Entry); !slices.Contains(rows, g.Row.ID) {
						t.Errorf("%s: the entry %s of row %s: got rows %v", name, g.Entry, g.Row.ID, rows)
					}
					for _, w := range widerThan(g.Entry) {
						tried++
						rows := set.Rows(g.Dir, false, w)
						for _, row := range rows {
							if slices.ContainsFunc(grants, func(o compile.Grant) bool {
								return o.Row.ID == row && o.Dir == g.Dir && !o.Deny && o.Entry.Queue == w.Queue && subject.Covers(o.Entry.Pattern, w.Pattern)
							}) {
								continue // the row also gives this wider entry
							}
							if !slices.ContainsFunc(admitted[row], func(prefix string) bool { return strings.HasPrefix(string(w.Pattern), prefix) }) {
								t.Errorf("%s: row %s gives %s, which is wider than its entry %s", name, row, w, g.Entry)
							}
							wide++
						}
					}
				}
			}
		}
	}
	if tried < 5000 || wide < 10 {
		t.Errorf("%d wider entries, %d of them admitted, want many", tried, wide)
	}
}

// widerThan returns the entries that result from replacing one token with "*", or a tail with ">".
func widerThan(e subject.Entry) []subject.Entry {
	var out []subject.Entry
	tokens := e.Pattern.Tokens()
	for i, t := range tokens {
		if t == ">" {
			continue
		}
		if t != "*" {
			star := slices.Clone(tokens)
			star[i] = "*"
			out = append(out, subject.Entry{Pattern: subject.Pattern(strings.Join(star, ".")), Queue: e.Queue})
		}
		out = append(out, subject.Entry{Pattern: subject.Pattern(strings.Join(append(slices.Clone(tokens[:i]), ">"), ".")), Queue: e.Queue})
	}
	return out
}

func TestWiderThan(t *testing.T) {
	got := widerThan(subject.Entry{Pattern: "a.*.b", Queue: "q"})
	want := []subject.Entry{{Pattern: "*.*.b", Queue: "q"}, {Pattern: ">", Queue: "q"}, {Pattern: "a.>", Queue: "q"},
		{Pattern: "a.*.*", Queue: "q"}, {Pattern: "a.*.>", Queue: "q"}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
