package yamledit_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/base/yamledit"
)

// rewrite is a file before and after an edit of the key p.k. after is "" if the edit must fail.
type rewrite struct{ before, after string }

var editedKey = []string{"p", "k"}

// checkRewrites tries each case with both line ends.
func checkRewrites(t *testing.T, edit func([]byte) ([]byte, error), cases map[string]rewrite) {
	for name, tc := range cases {
		for style, end := range map[string]string{"LF": "\n", "CRLF": "\r\n"} {
			t.Run(name+"/"+style, func(t *testing.T) {
				got, err := edit([]byte(strings.ReplaceAll(tc.before, "\n", end)))
				if fails := tc.after == ""; fails != (err != nil) {
					t.Fatalf("got %q, %v; want an error: %t", got, err, fails)
				}
				if diff := cmp.Diff(strings.ReplaceAll(tc.after, "\n", end), string(got)); err == nil && diff != "" {
					t.Errorf("(-want +got):\n%s", diff)
				}
			})
		}
	}
}

func TestRename(t *testing.T) {
	rename := func(data []byte) ([]byte, error) { return yamledit.Rename(data, editedKey, "new", "stale") }
	checkRewrites(t, rename, map[string]rewrite{
		"block":           {"k: 1\np:\n  # above\n  k: # beside\n    k: 2\n", "k: 1\np:\n  # above\n  new: # beside\n    k: 2\n"},
		"flow":            {"p: {é: ü, k: {a: 1}, z: 2}\n", "p: {é: ü, new: {a: 1}, z: 2}\n"},
		"quoted":          {"p:\n  \"k\": 1\n", "p:\n  new: 1\n"},
		"stale comment":   {"p:\n  k: {} # stale\n  z: 1 # stale\n", "p:\n  new: {}\n  z: 1 # stale\n"},
		"another comment": {"p:\n  k: {} # stale bread\n", "p:\n  new: {} # stale bread\n"},
		"no line end":     {"p:\n  k: {} # stale", "p:\n  new: {}"},
		"byte order mark": {"\ufeffp: {k: 1}\n", "\ufeffp: {new: 1}\n"},
		"missing":         {"p: {z: 1}\n", ""},
		"name is taken":   {"p: {k: 1, new: 2}\n", ""},
		"empty file":      {"", ""},
		"broken file":     {"p: {k\n", ""},
	})
}

func TestSet(t *testing.T) {
	set := func(data []byte) ([]byte, error) { return yamledit.Set(data, editedKey, "{v: 1}") }
	checkRewrites(t, set, map[string]rewrite{
		"block map":   {"p:\n  k:\n    # inside\n    a: 1 # beside\n  # next\n  z: 1\n", "p:\n  k: {v: 1}\n  # next\n  z: 1\n"},
		"block list":  {"p:\n  k:\n  - a\n  - b\nz: 1\n", "p:\n  k: {v: 1}\nz: 1\n"},
		"flow value":  {"p:\n  k: [a,\n    b] # stays\n", "p:\n  k: {v: 1} # stays\n"},
		"flow parent": {"p: {k: a, z: 1} # stays\n", "p: {k: {v: 1}, z: 1} # stays\n"},
		"no value":    {"p:\n  k:\n  z: 1\n", "p:\n  k: {v: 1}\n  z: 1\n"},
		"no line end": {"p:\n  k: a", "p:\n  k: {v: 1}"},
		"missing":     {"p:\n  z: 1\n", "p:\n  z: 1\n  k: {v: 1}\n"},
		"used anchor": {"p:\n  k: &x [a]\n  z: *x\n", ""},
		"broken file": {"p: {k\n", ""},
	})
}

func TestDelete(t *testing.T) {
	remove := func(data []byte) ([]byte, error) { return yamledit.Delete(data, editedKey) }
	checkRewrites(t, remove, map[string]rewrite{
		"block":          {"p:\n  # above\n  k: # beside\n    - a # item\n  # next\n  z: 1\n", "p:\n  # above\n  # next\n  z: 1\n"},
		"first in flow":  {"p: {k: [a, b], z: 1}\n", "p: {z: 1}\n"},
		"last in flow":   {"p: {a: 1, k: \"}\"} # stays\n", "p: {a: 1} # stays\n"},
		"alone in block": {"p:\n  k: 1\nz: 1\n", "p: {}\nz: 1\n"},
		"alone in flow":  {"p: {k: 1}\n", "p: {}\n"},
		"no line end":    {"p:\n  a: 1\n  k: 1", "p:\n  a: 1\n"},
		"missing":        {"p: {z: 1}\n", "p: {z: 1}\n"},
		"used anchor":    {"p:\n  k: &x [a]\n  z: *x\n", ""},
		"broken file":    {"p: {k\n", ""},
	})
}

func TestUndo(t *testing.T) {
	undo := func(data []byte) ([]byte, error) {
		after, found, err := yamledit.Undo(data, yamledit.Change{Path: editedKey, Value: "{s: a, q: b}"})
		if !found {
			after = append([]byte("not found in "), after...)
		}
		return after, err
	}
	checkRewrites(t, undo, map[string]rewrite{
		"block":         {"p:\n  k:\n    - x # one\n    - {s: a, q: b} # two\n    - z\n", "p:\n  k:\n    - x # one\n    - z\n"},
		"reformatted":   {"p:\n  k:\n    - q: 'b'\n      s: a\n    - z\n", "p:\n  k:\n    - z\n"},
		"first in flow": {"p: {k: [{s: a, q: b}, z]}\n", "p: {k: [z]}\n"},
		"last in flow":  {"p:\n  k: [x, {s: a, q: b}] # stays\n", "p:\n  k: [x] # stays\n"},
		"comment above": {"p:\n  k: [x, # stays\n    {s: a, q: b}]\n", "p:\n  k: [x, # stays\n    ]\n"},
		"only item":     {"p:\n  k:\n    - {s: a, q: b}\n  z: 1\n", "p:\n  z: 1\n"},
		"only value":    {"p:\n  k: {s: a, q: b} # goes\n", "p: {}\n"},
		"another value": {"p: {k: {s: a}}\n", "not found in p: {k: {s: a}}\n"},
		"missing":       {"p: {}\n", "not found in p: {}\n"},
		"broken file":   {"p: {k\n", ""},
	})
}
