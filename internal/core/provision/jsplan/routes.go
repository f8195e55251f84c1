package jsplan

import (
	"encoding/json"
	"slices"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
)

// FormerMark is the metadata key under which a stream of a policy lists the routes and subjects that it has had. The copies
// that came by those stay.
const FormerMark = "cotalctl.former-routes"

// mostFormer limits that list.
const mostFormer = 16

// Routes returns the settings of a stream that copy or rename messages.
func Routes(stream resources.Config) resources.Config {
	routes := resources.Config{}
	for _, key := range []string{"mirror", "sources", contract.KeyRepublish, contract.KeyTransform} {
		if stream[key] != nil {
			routes[key] = stream[key]
		}
	}
	return routes
}

// FormerRoutes reads [FormerMark]. A damaged mark counts as none.
func FormerRoutes(stream resources.Config) (routes []resources.Config) {
	if text, marked := stream.Metadata()[FormerMark].(string); marked && resources.Unmarshal([]byte(text), &routes) != nil {
		return nil
	}
	return routes
}

// MarkFormer adds the routes and subjects that a stream loses to the metadata of its next configuration.
func MarkFormer(actual, next resources.Config) {
	lost := resources.Config{}
	for _, change := range resources.Diff(Routes(actual), Routes(next)) {
		sources, isList := change.Old.([]any)
		if isList {
			stays := func(source any) bool { return slices.Contains(Origins(next), originName(source)) }
			if gone := slices.DeleteFunc(slices.Clone(sources), stays); len(gone) > 0 {
				lost[change.Field] = gone
			}
		} else if actual[change.Field] != nil {
			lost[change.Field] = actual[change.Field]
		}
	}
	if resources.Uncovered(actual.Patterns("subjects"), next.Patterns("subjects")) != "" { // another stream may have republished to them
		lost["subjects"] = actual["subjects"]
	}
	if len(lost) == 0 {
		return
	}
	markFormer(next, append(FormerRoutes(actual), lost))
}

func markFormer(next resources.Config, former []resources.Config) {
	text, _ := json.Marshal(former[max(0, len(former)-mostFormer):]) // they were read from JSON
	next.Metadata()[FormerMark] = string(text)
}

// OriginSettings returns the settings of each source of a stream, and of its mirror.
func OriginSettings(stream resources.Config) (all []map[string]any) {
	sources, _ := stream["sources"].([]any)
	for _, origin := range append(slices.Clip(sources), stream["mirror"]) {
		if settings, isSet := origin.(map[string]any); isSet {
			all = append(all, settings)
		}
	}
	return all
}

// Origins returns the streams of its own account that a stream has as its mirror or as its sources.
func Origins(stream resources.Config) (names []string) {
	for _, origin := range OriginSettings(stream) {
		if name := originName(origin); name != "" {
			names = append(names, name)
		}
	}
	return names
}

func originName(origin any) string {
	settings, _ := origin.(map[string]any)
	if settings["external"] != nil {
		return ""
	}
	name, _ := settings["name"].(string)
	return name
}
