//go:build integration

package released

import (
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/rogpeppe/go-internal/testscript"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// holds GOT WANT: the JSON in GOT contains that in WANT. GOT may have more keys and array elements. A string in WANT that starts with ~ is
// a regular expression for the value's JSON.
func holds(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: holds GOT WANT")
	}
	if faults := lacking("", readJSON(ts, args[0]), readJSON(ts, args[1])); len(faults) > 0 {
		ts.Fatalf("%s:\n%s", args[0], strings.Join(faults, "\n"))
	}
}

func readJSON(ts *testscript.TestScript, file string) (v any) {
	if err := json.Unmarshal([]byte(ts.ReadFile(file)), &v); err != nil {
		ts.Fatalf("%s: %v", file, err)
	}
	return v
}

// lacking returns the parts of want that are missing from got, with their paths.
func lacking(path string, got, want any) []string {
	switch want := want.(type) {
	case map[string]any:
		object, ok := got.(map[string]any)
		if !ok {
			break
		}
		var out []string
		for _, key := range slices.Sorted(maps.Keys(want)) {
			if value, ok := object[key]; ok {
				out = append(out, lacking(path+"."+key, value, want[key])...)
			} else {
				out = append(out, fmt.Sprintf("%s.%s: is missing", path, key))
			}
		}
		return out
	case []any:
		list, ok := got.([]any)
		if !ok {
			break
		}
		for i, w := range want {
			at := slices.IndexFunc(list, func(g any) bool { return len(lacking("", g, w)) == 0 })
			if at < 0 {
				return []string{fmt.Sprintf("%s[%d]: no element is %s", path, i, jsonText(w))}
			}
			list = list[at+1:]
		}
		return nil
	case string:
		if expr, ok := strings.CutPrefix(want, "~"); ok && regexp.MustCompile("^(?:"+expr+")$").MatchString(jsonText(got)) {
			return nil
		}
	}
	if !reflect.DeepEqual(got, want) {
		return []string{fmt.Sprintf("%s: got %s, want %s", path, jsonText(got), jsonText(want))}
	}
	return nil
}

func jsonText(v any) string {
	var b strings.Builder
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		return err.Error()
	}
	return strings.TrimSpace(b.String())
}

// fields FILE NAME: the JSON in FILE has every field that the release printed, with the same type. FILE may hold several documents.
func fields(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: fields FILE NAME")
	}
	now := map[string]bool{}
	for documents := json.NewDecoder(strings.NewReader(ts.ReadFile(args[0]))); documents.More(); {
		var v any
		ts.Check(documents.Decode(&v))
		fieldLines("", v, now)
	}
	if len(now) == 0 {
		ts.Fatalf("%s holds no field", args[0])
	}
	released, err := rig.Recorded(filepath.Join(ts.Getenv("RELEASE"), "fields", args[1]+".txt"), now)
	ts.Check(err)
	for _, line := range released {
		if !now[line] {
			ts.Fatalf("%s: the field is missing, or of another type: %s", args[0], line)
		}
	}
}

// fieldLines adds "path type" for every value except null. All elements of an array share one path.
func fieldLines(path string, v any, lines map[string]bool) {
	switch v := v.(type) {
	case map[string]any:
		for key, value := range v {
			fieldLines(path+"."+key, value, lines)
		}
	case []any:
		lines[path+" array"] = true
		for _, value := range v {
			fieldLines(path+"[]", value, lines)
		}
	case nil:
	default:
		lines[fmt.Sprintf("%s %T", path, v)] = true
	}
}

func TestLacking(t *testing.T) {
	const got = `{"a": 1, "new": 2, "list": [{"k": "x"}, {"k": "new"}, {"k": "y", "n": 7}]}`
	for want, faults := range map[string][]string{
		`{"a": 1, "list": [{"k": "x"}, {"k": "y"}]}`:    nil,
		`{"a": "~[0-9]", "list": [{"k": "~\"[xy]\""}]}`: nil,
		`{"a": "~\"[0-9]\""}`:                           {`.a: got 1, want "~\"[0-9]\""`},
		`{"a": "1", "b": 1}`:                            {`.a: got 1, want "1"`, ".b: is missing"},
		`{"list": [{"k": "y"}, {"k": "x"}]}`:            {`.list[1]: no element is {"k":"x"}`},
		`{"list": {}}`:                                  {`.list: got [{"k":"x"},{"k":"new"},{"k":"y","n":7}], want {}`},
	} {
		var g, w any
		natstest.OK(t, json.Unmarshal([]byte(got), &g))
		natstest.OK(t, json.Unmarshal([]byte(want), &w))
		if diff := cmp.Diff(faults, lacking("", g, w)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", want, diff)
		}
	}
}
