package yamledit_test

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/base/yamledit"
)

func TestAppend(t *testing.T) {
	for before, want := range map[string]string{
		"a:\n  b:  # kept\nc: 1\n": "a:\n  b:  # kept\n  - {x: 1}\nc: 1\n",
		"a:\n  b: []  # kept\n":    "a:\n  b:  # kept\n  - {x: 1}\n",
		"a:\r\n  b:\r\n  - 0\r\n":  "a:\r\n  b:\r\n  - 0\r\n  - {x: 1}\r\n",
		"a:\n  c: 1\n":             "a:\n  c: 1\n  b:\n  - {x: 1}\n",
		"a: {b: [0]}\n":            "a: {b: [0, {x: 1}]}\n",
	} {
		got, err := yamledit.Append([]byte(before), []string{"a", "b"}, "{x: 1}")
		if diff := cmp.Diff(want, string(got)); diff != "" {
			t.Errorf("%q: %v\n%s", before, err, diff)
		}
	}
}

func TestRemove(t *testing.T) {
	for before, want := range map[string]string{
		"a:\n- x: 1\n  y: [2]\n# kept\n- 3\n": "a:\n# kept\n- 3\n",
		"a:  # kept\n- {x: 1} # gone\nb: 1\n": "a: []  # kept\nb: 1\n",
		"a:\r\n- 1\r\n- 2":                    "a:\r\n- 2",
		"a:\n- 1":                             "a: []\n",
		"a: [1, 2]\n":                         "",
		"a:\n- &x 1\n- *x\n":                  "",
		"b: 1\n":                              "",
	} {
		got, err := yamledit.Remove([]byte(before), []string{"a"}, 0)
		if diff := cmp.Diff(want, string(got)); diff != "" || errors.Is(err, yamledit.ErrLayout) != (want == "") {
			t.Errorf("%q: %v\n%s", before, err, diff)
		}
	}
}
