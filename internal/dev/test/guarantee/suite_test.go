//go:build integration

package guarantee

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func named(names ...string) (paths []Path[string]) {
	for _, name := range names {
		paths = append(paths, Path[string]{Name: name, Open: func(*testing.T) string { return name }})
	}
	return paths
}

// The suite runs in a child process, because most of its paths must fail.
func TestVerdicts(t *testing.T) {
	tests := map[string]struct{ gap, violation, setup, want string }{
		"holds":         {want: "PASS"},
		"violated":      {violation: "lost", want: "FAIL"},
		"known":         {gap: "^lost", violation: "lost", want: "PASS"},
		"closed":        {gap: "^lost", want: "FAIL"},
		"another-fault": {gap: "^lost", violation: "doubled", want: "FAIL"},
		"broken-setup":  {gap: "^lost", violation: "lost", setup: "lost", want: "FAIL"},
	}
	if os.Getenv("GUARANTEE_CHILD") != "" {
		check := Check[string]{Name: "check", Gaps: ByPath{}, Run: func(t *T, path string) {
			if text := tests[path].violation; text != "" {
				t.Violated("%s", text)
			}
			if text := tests[path].setup; text != "" {
				t.Fatal(text)
			}
		}}
		var names []string
		for name, tt := range tests {
			names = append(names, name)
			if tt.gap != "" {
				check.Gaps[name] = tt.gap
			}
		}
		Suite[string]{Checks: []Check[string]{check}}.Run(t, named(names...))
		return
	}
	child := exec.Command(os.Args[0], "-test.run", "^TestVerdicts$", "-test.v")
	child.Env = append(os.Environ(), "GUARANTEE_CHILD=1")
	out, _ := child.CombinedOutput()
	for name, tt := range tests {
		if want := fmt.Sprintf("%s: TestVerdicts/check/%s ", tt.want, name); !strings.Contains(string(out), want) {
			t.Errorf("want %q in %q", want, out)
		}
	}
}

func TestValidate(t *testing.T) {
	for want, check := range map[string]Check[string]{
		`<nil>`:                               {Gaps: ByPath{"a": "x"}, NotApplicable: ByPath{"b": "x"}},
		`check "" names the unknown path "c"`: {Gaps: ByPath{"c": "x"}},
		`check "" applies to no path`:         {NotApplicable: ByPath{"a": "x", "b": "x"}},
		`check "" needs either a reason or a gap for the path "a"`: {Gaps: ByPath{"a": "x"}, NotApplicable: ByPath{"a": "x"}},
	} {
		err := Suite[string]{Checks: []Check[string]{check}}.validate(named("a", "b"))
		if diff := cmp.Diff(want, fmt.Sprint(err)); diff != "" {
			t.Error(diff)
		}
	}
}

func TestTable(t *testing.T) {
	suite := Suite[string]{Name: "1", Checks: []Check[string]{
		{Name: "limit: age", Gaps: ByPath{"b": "x"}, NotApplicable: ByPath{"a": "no age", "c": "no store"}},
		{Name: "limit: size", Gaps: ByPath{"b": "x"}, NotApplicable: ByPath{"c": "no store"}},
	}}
	want := "| T | a | b | c |\n|---|---|---|---|\n| 1 | holds | **gap:** limit | does not apply: no store |"
	if diff := cmp.Diff(want, table("T", named("a", "b", "c"), []Suite[string]{suite})); diff != "" {
		t.Error(diff)
	}
}
