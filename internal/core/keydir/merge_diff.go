package keydir

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/textfmt"
)

// diff returns one sorted plan line for each value that differs in next.
func (e entries) diff(next entries) []string {
	old, now := e.flat(), next.flat()
	all := maps.Clone(old)
	maps.Copy(all, now)
	out := []string{}
	for _, path := range slices.Sorted(maps.Keys(all)) {
		if old[path] != now[path] {
			out = append(out, fmt.Sprintf("%s: %s → %s", textfmt.Printable(path), shown(path, old[path]), shown(path, now[path])))
		}
	}
	return out
}

// shown formats a value for a plan. Activation tokens are JWTs and are not printed.
func shown(path, v string) string {
	switch {
	case v == "":
		return "absent"
	case strings.HasSuffix(path, tokenPart):
		return "a token"
	case strings.Contains(path, revocations+"."):
		if at, err := strconv.ParseInt(v, 10, 64); err == nil {
			return time.Unix(at, 0).UTC().Format(time.RFC3339)
		}
	}
	return v
}

// tokenPart ends the path of an import's activation token.
const tokenPart = ".token"

// flat returns the value of each entry, keyed by path.
func (e entries) flat() map[string]string {
	out := map[string]string{}
	for p, v := range e {
		maps.Copy(out, flat(p, v))
	}
	return out
}

// flat returns the non-zero values inside one entry as text, keyed by path.
func flat(p position, v any) map[string]string {
	out := map[string]string{}
	text, isText := v.(string)
	isOnlyName := isText && p.name != "" && entryName(p.claim, text) == p.name // a signing key without a scope, or a tag
	if isOnlyName {
		out[p.String()] = "present"
		return out
	}
	flattenInto(out, p.String(), v)
	return out
}

// flattenInto omits zero values, because some writers include them and others do not.
func flattenInto(out map[string]string, path string, v any) {
	switch v := v.(type) {
	case map[string]any:
		for k, e := range v {
			flattenInto(out, path+"."+k, e)
		}
	case []any:
		for i, e := range v {
			if text, ok := e.(string); ok { // treat a list of strings as a set, so a removal does not renumber the rest
				out[path+"."+text] = "present"
				continue
			}
			flattenInto(out, path+"."+strconv.Itoa(i), e)
		}
	case string:
		if v != "" {
			out[path] = strconv.Quote(v)
		}
	case json.Number:
		if v != "0" {
			out[path] = v.String()
		}
	case bool:
		if v {
			out[path] = "true"
		}
	}
}
