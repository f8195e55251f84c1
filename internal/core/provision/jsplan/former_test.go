package jsplan

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// changed returns the next configuration of a stream, as a run writes it.
func changed(actual, settings resources.Config) resources.Config {
	next := maps.Clone(settings)
	next["metadata"] = map[string]any{}
	maps.Copy(next.Metadata(), actual.Metadata())
	MarkFormer(actual, next)
	return next
}

func parsed(t *testing.T, text string) (config resources.Config) {
	t.Helper()
	if err := resources.Unmarshal([]byte(text), &config); err != nil {
		t.Fatal(err)
	}
	return config
}

func TestMarkFormer(t *testing.T) {
	const (
		none   = `{}`
		fromA  = `{"sources":[{"name":"A"}]}`
		ofFeed = `{"republish":{"dest":"f","src":"o"}}`
	)
	for name, tt := range map[string]struct {
		history []string
		want    any
	}{
		"nothing is lost":       {[]string{fromA, `{"sources":[{"name":"B"},{"name":"A"}],"subjects":["a"]}`}, nil},
		"a wider subject":       {[]string{`{"subjects":["a.b"]}`, `{"subjects":["a.*"]}`}, nil},
		"a zero is no change":   {[]string{`{"republish":{"dest":"f","src":"o","headers_only":false}}`, ofFeed}, nil},
		"a damaged mark":        {[]string{`{"metadata":{"cotalctl.former-routes":"[{"},"sources":[{"name":"A"}]}`, none}, "[" + fromA + "]"},
		"one of two sources":    {[]string{`{"sources":[{"name":"A"},{"name":"B"}]}`, `{"sources":[{"name":"B"}]}`}, "[" + fromA + "]"},
		"another filter":        {[]string{fromA, `{"sources":[{"name":"A","filter_subject":"a"}]}`}, "[" + fromA + "]"},
		"a route is lost twice": {[]string{fromA, ofFeed, fromA, none}, "[" + ofFeed + "," + fromA + "]"},
		"only the lost subjects": {[]string{`{"subjects":["a","b","c"]}`, `{"subjects":["a","c"]}`, `{"subjects":["c"]}`},
			`[{"subjects":["a","b"]}]`},
	} {
		t.Run(name, func(t *testing.T) {
			stream := parsed(t, tt.history[0])
			for _, text := range tt.history[1:] {
				stream = changed(stream, parsed(t, text))
			}
			if diff := cmp.Diff(tt.want, stream.Metadata()[FormerMark]); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

// After any history, the mark fits into a server's metadata, and has all that the stream has lost unless that is too many routes.
func TestMarkOfLongHistories(t *testing.T) {
	draw := rand.New(rand.NewPCG(tier.Seed(), 0))
	for _, tt := range []struct {
		subjects, sources int // at most, in each configuration
		forgets           bool
	}{{2, 2, false}, {400, 2, false}, {2, 400, true}} {
		name := func(prefix string) string { return fmt.Sprint(prefix, draw.IntN(1_000_000)) }
		stream := changed(parsed(t, `{"mirror":{"name":"FIRST"}}`), resources.Config{})
		MarkEnd(stream, 7)
		var subjects []subject.Pattern
		var sources []string
		for range 40 {
			var nextSubjects, nextSources []any
			for range 1 + draw.IntN(tt.subjects) {
				nextSubjects = append(nextSubjects, name("orders.tenant-")+strings.Repeat(".events", draw.IntN(3)))
			}
			for range 1 + draw.IntN(tt.sources) {
				nextSources = append(nextSources, map[string]any{"name": name("EDGE_")})
			}
			subjects = append(subjects, stream.Patterns("subjects")...)
			sources = append(sources, Origins(stream)...)
			stream = changed(stream, resources.Config{"subjects": nextSubjects, "sources": nextSources})
			if size := len(stream.Metadata()[FormerMark].(string)); size > server.JSMaxMetadataLen/2 {
				t.Fatalf("%v: got a mark of %d bytes, want at most half of what a server allows", tt, size)
			}
		}
		var knownSubjects []subject.Pattern
		for _, entry := range append(FormerRoutes(stream), stream) {
			knownSubjects = append(knownSubjects, entry.Patterns("subjects")...)
			sources = slices.DeleteFunc(sources, func(source string) bool { return slices.Contains(Origins(entry), source) })
		}
		origin, through := (&Store{Actual: stream}).mirrored()
		want := []any{subject.Pattern(""), tt.forgets, "FIRST", uint64(7)}
		got := []any{resources.Uncovered(subjects, knownSubjects), len(sources) > 0, origin, through}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%v: unknown subject, unknown sources, mirror, its end (-want +got):\n%s", tt, diff)
		}
	}
}
