package jsplan

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Copies stay when their route is removed, so a stream of a policy lists its former routes in its metadata. It lists its former subjects
// too, because another stream may have republished to them. Each entry is a part of a stream's configuration.

// FormerMark is the metadata key of that list.
const FormerMark = "cotalctl.former-routes"

// A server allows 128 KiB for all metadata of a stream, and sends it with every list of streams.
const (
	mostRouteBytes   = 32 << 10
	mostSubjectBytes = 4 << 10
)

const keySubjects = "subjects"

// FormerRoutes reads [FormerMark]. A damaged mark counts as none.
func FormerRoutes(stream resources.Config) (routes []resources.Config) {
	if text, marked := stream.Metadata()[FormerMark].(string); marked && resources.Unmarshal([]byte(text), &routes) != nil {
		return nil
	}
	return routes
}

// MarkFormer adds the routes and subjects that a stream loses to the metadata of its next configuration.
func MarkFormer(actual, next resources.Config) {
	lost := lostRoutes(actual, next)
	if subjects := slices.Collect(resources.AllUncovered(actual.Patterns(keySubjects), next.Patterns(keySubjects))); subjects != nil {
		lost = append(lost, subjectsEntry(subjects))
	}
	if lost != nil {
		markFormer(next, append(FormerRoutes(actual), lost...))
	}
}

// lostRoutes returns an entry for each route that ends or changes.
func lostRoutes(actual, next resources.Config) (lost []resources.Config) {
	kept := singleRoutes(next)
	routes := singleRoutes(actual)
	for _, text := range sorted.Keys(routes) {
		if kept[text] == nil {
			lost = append(lost, routes[text])
		}
	}
	return lost
}

// singleRoutes returns an entry for each source and each other route of a stream, by its JSON.
func singleRoutes(stream resources.Config) map[string]resources.Config {
	all := map[string]resources.Config{}
	for key, value := range Routes(stream) {
		entries := []resources.Config{{key: jsmodel.Pruned(value)}}
		if sources, isList := value.([]any); isList {
			entries = slice.Map(sources, func(source any) resources.Config { return resources.Config{key: []any{jsmodel.Pruned(source)}} })
		}
		for _, entry := range entries {
			all[encoded(entry)] = entry
		}
	}
	return all
}

func subjectsEntry(subjects []subject.Pattern) resources.Config {
	return resources.Config{keySubjects: slice.Map(subjects, func(p subject.Pattern) any { return string(p) })}
}

// markFormer writes the list with each route once, and all subjects in one entry. The oldest routes give way when it is full. A former
// mirror always stays, because positions depend on it and a stream has only one.
func markFormer(next resources.Config, former []resources.Config) {
	var kept []resources.Config
	var subjects []subject.Pattern
	seen := map[string]bool{}
	room := mostRouteBytes
	for _, entry := range slices.Backward(former) {
		subjects = append(subjects, entry.Patterns(keySubjects)...)
		route := maps.Clone(entry)
		delete(route, keySubjects)
		text := encoded(route)
		fits := len(text) <= room || route["mirror"] != nil
		if len(route) > 0 && !seen[text] && fits {
			kept = append(kept, route)
			room -= len(text) + len(",")
			seen[text] = true
		}
	}
	slices.Reverse(kept)
	if subjects != nil {
		kept = append(kept, subjectsEntry(shortened(subjects)))
	}
	next.Metadata()[FormerMark] = encoded(kept)
}

// shortened returns patterns that match at least the same subjects, and fit into the list. It replaces their last tokens by >.
func shortened(subjects []subject.Pattern) []subject.Pattern {
	subjects = sorted.Set(subjects)
	depth := slices.Max(slice.Map(subjects, subject.Pattern.NumTokens))
	for len(encoded(subjects)) > mostSubjectBytes {
		depth--
		subjects = sorted.Set(slice.Map(subjects, func(p subject.Pattern) subject.Pattern {
			if p.NumTokens() <= depth {
				return p
			}
			return subject.Pattern(strings.Join(append(p.Tokens()[:depth], ">"), "."))
		}))
	}
	return subjects
}

func encoded(value any) string {
	text, _ := json.Marshal(value) // it was read from JSON
	return string(text)
}
