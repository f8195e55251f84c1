package compile

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// madeOf makes a grant of each "ROW pattern"; "?" is a hole.
func madeOf(deny bool, texts ...string) (out []Grant) {
	for _, text := range texts {
		row, pattern, _ := strings.Cut(strings.ReplaceAll(text, "?", someTokens), " ")
		out = append(out, Grant{Row: &contract.Row{ID: row}, Dir: Pub, Deny: deny, Entry: subject.Entry{Pattern: subject.Pattern(pattern)}})
	}
	return out
}

// Lines shows a set to the external tests.
func (s *OpenSet) Lines() (out []string) {
	for _, g := range s.grants {
		out = append(out, fmt.Sprintf("%s %t %q %q %s", g.dir, g.deny, g.tokens, g.queue, g.row.ID))
	}
	slices.Sort(out)
	return append(slices.Compact(out), s.unreached...)
}

// OpenDirectly is Open without the cache, with all values put in before compiling.
func (e *Evaluator) OpenDirectly(p *contract.Profile, values map[string]string) (*OpenSet, error) {
	return e.compile(p, nil, values)
}

// Cached counts the cached compilations.
func (e *Evaluator) Cached() int { return len(e.profiles) }

// TestFoldedSiblings checks that a folded entry has the rows of all its parts, and no rows if a part is missing.
func TestFoldedSiblings(t *testing.T) {
	g := newOpenSet(madeOf(false, "ONE app.log.*", "MORE app.log.*.>", "DEEP app.deep.*.*.>", "TWO app.*.*.*", "LAST app.log.x.>"), nil)
	for _, tt := range []struct {
		entry, queue string
		want         []string
	}{
		{entry: "app.log.>", want: []string{"MORE", "ONE"}},
		{entry: "app.log.*.>", want: []string{"MORE"}},
		{entry: "app.deep.*.>", want: []string{"DEEP", "TWO"}},
		{entry: "app.deep.>"},
		{entry: "app.>"},
		{entry: ">"},
		{entry: "app.log.y>", want: []string{"ONE"}}, // a token like any other
		{entry: "app.log.>", queue: "q"},
		{entry: "other.>"},
	} {
		rows := g.Rows(Pub, false, subject.Entry{Pattern: subject.Pattern(tt.entry), Queue: tt.queue})
		if diff := cmp.Diff(tt.want, rows); diff != "" {
			t.Errorf("%s %s: rows (-want +got):\n%s", tt.entry, tt.queue, diff)
		}
	}
}

// TestRowsUnderAWiderDeny checks that a widened deny has the rows of exactly the denies that it covers.
func TestRowsUnderAWiderDeny(t *testing.T) {
	list := madeOf(true, "CREATE api.create.s", "CREATE api.create.s.>", "DELETE api.delete.?", "REPLY app.reply.?.>")
	list = append(list, madeOf(false, "GIVEN api.create.s")...)
	for entry, want := range map[string][]string{"api.>": {"CREATE", "DELETE"}, "api.*.*": {"CREATE", "DELETE"}, "*.reply.*.>": {"REPLY"},
		"app.reply.x.>": {"REPLY"}, "*.reply.x.>": nil, "x.>": nil} {
		if diff := cmp.Diff(want, newOpenSet(list, nil).Rows(Pub, true, subject.Entry{Pattern: subject.Pattern(entry)})); diff != "" {
			t.Errorf("%s (-want +got):\n%s", entry, diff)
		}
	}
	if rows := newOpenSet(list, nil).Rows(Sub, true, subject.Entry{Pattern: "api.>"}); rows != nil {
		t.Errorf("of the other direction: got %v, want none", rows)
	}
}

// TestAlign compares the alignment of tokens with its definition, written as a search.
func TestAlign(t *testing.T) {
	var search func(own, tokens []string, how alignment) bool
	search = func(own, tokens []string, how alignment) bool {
		covers := how&covering != 0
		if len(own) == 0 || len(tokens) == 0 {
			return len(own) == len(tokens)
		}
		if own[0] == oneToken {
			return subject.IsToken(tokens[0]) && search(own[1:], tokens[1:], how)
		}
		if isHole(own[0]) || covers && own[0] == ">" {
			for n := 1; n <= len(tokens); n++ {
				if (own[0] == someTokens || own[0] == wildTokens && how&literally != 0) && !subject.IsToken(tokens[n-1]) {
					return false
				}
				if search(own[1:], tokens[n:], how) {
					return true
				}
			}
			return false
		}
		return (own[0] == tokens[0] || covers && own[0] == "*" && tokens[0] != ">") && search(own[1:], tokens[1:], how)
	}
	lists := func(alphabet []string) (out [][]string) {
		last := [][]string{{}}
		for range 4 {
			var next [][]string
			for _, l := range last {
				for _, t := range alphabet {
					next = append(next, append(slices.Clone(l), t))
				}
			}
			out, last = append(out, next...), next
		}
		return out
	}
	cases, hits := 0, 0
	for _, own := range lists([]string{someTokens, oneToken, wildTokens, "a", "*", ">"}) {
		for _, tokens := range lists([]string{"a", "b", "*", ">"}) {
			for _, how := range []alignment{0, covering, literally, covering | literally} {
				got, want := align(own, tokens, how), search(own, tokens, how)
				if got != want {
					t.Fatalf("align(%q, %q, %d): got %t, want %t", own, tokens, how, got, want)
				}
				if cases++; got {
					hits++
				}
			}
		}
	}
	if cases < 100000 || hits < 1000 {
		t.Errorf("%d cases, %d hits, want many", cases, hits)
	}
	long := slices.Repeat([]string{"a"}, maxTokens)
	if !align(long, long, 0) || !align([]string{someTokens}, long, literally) || align(long[1:], long, 0) {
		t.Errorf("%d tokens: not aligned", maxTokens)
	}
}

// TestOpenedBounds checks that unknown values become wildcards and a variant any number of them, but never in the first token.
func TestOpenedBounds(t *testing.T) {
	e := &Evaluator{c: &contract.Contract{Variants: map[string]*contract.Variant{
		"v": {Cases: map[string][]contract.Template{"two": make([]contract.Template, 2)}}}}}
	for text, want := range map[string][]string{
		"a.b":                      {"a.b"},
		"a." + oneToken + ".c":     {"a.*.c"},
		"a.x_" + oneToken:          {"a.*"}, // a hole inside a token makes the whole token a wildcard
		"a.x-" + someTokens + ".c": {"a.*.c"},
		"a." + someTokens:          {"a.>"},
		oneToken + ".b":            nil,
		"a." + anyVariant + ".c":   {"a.c", "a.*.c", "a.*.*.c"},
		"a." + anyVariant:          {"a", "a.*", "a.*.*"},
	} {
		if diff := cmp.Diff(want, e.wildcards(text)); diff != "" {
			t.Errorf("%q (-want +got):\n%s", text, diff)
		}
	}
}

// TestUnknownQueueIsOne checks that a row with an unknown queue matches neither a plain entry nor a wildcard queue.
func TestUnknownQueueIsOne(t *testing.T) {
	grants := madeOf(false, "PLAIN a.>", "SERVED a.>")
	grants[1].Entry.Queue = oneToken
	for queue, want := range map[string][]string{"q": {"PLAIN", "SERVED"}, "": {"PLAIN"}, "*": {"PLAIN"}, "q.>": {"PLAIN"}} {
		if diff := cmp.Diff(want, newOpenSet(grants, nil).Rows(Pub, false, subject.Entry{Pattern: "a.>", Queue: queue})); diff != "" {
			t.Errorf("queue %q (-want +got):\n%s", queue, diff)
		}
	}
}

func TestWidth(t *testing.T) {
	for g, want := range map[*contract.Grammar]string{
		{}:                                       oneToken,
		{Dotted: true}:                           someTokens,
		{Dotted: true, Tail: true}:               wildTokens,
		{Dotted: true, Star: contract.StarInner}: wildTokens,
		{Dotted: true, AsToken: map[string]string{".": "_"}}: oneToken,
	} {
		if got := width(g); got != want {
			t.Errorf("%+v: got %q, want %q", g, got, want)
		}
	}
}
