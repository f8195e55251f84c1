package policyfiles_test

import (
	"maps"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/internal/dev/test/filetree"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// Each layout reads run/policy.yaml, which is a link to src/policy.yaml unless the layout replaces it.
func TestIncludesOfALink(t *testing.T) {
	const (
		main    = "policy: shop\ninclude: teams/*.yaml\n"
		a       = "profiles: {a: {publish: a}}\n"
		b       = "profiles: {b: {publish: b}}\n"
		differs = "the files beside it differ from those beside its target"
	)
	for name, tt := range map[string]struct {
		files    filetree.Files
		included string
		refusal  string
		warning  string
	}{
		"only beside the target": {files: filetree.Files{"src/teams/a.yaml": a}, included: a},
		"only beside the link":   {files: filetree.Files{"run/teams/b.yaml": b}, included: b},
		"equal copies":           {files: filetree.Files{"src/teams/a.yaml": a, "run/teams/a.yaml": a}, included: a},
		"Bazel":                  {files: filetree.Files{"src/teams/a.yaml": a, "run/teams/a.yaml": "-> ../../src/teams/a.yaml"}, included: a},
		"Nix": {files: filetree.Files{"store/1-policy.yaml": main, "store/2-a.yaml": a, "store/3-b.yaml": b, "run/policy.yaml": "-> ../store/1-policy.yaml",
			"run/teams/a.yaml": "-> ../../store/2-a.yaml", "run/teams/b.yaml": "-> ../../store/3-b.yaml"}, included: a + b},
		"Nix with a linked folder": {files: filetree.Files{"store/2-teams/a.yaml": a, "run/teams": "-> ../store/2-teams"}, included: a},
		"ConfigMap": {files: filetree.Files{"run/..1/policy.yaml": main, "run/..1/teams/a.yaml": a, "run/..data": "-> ..1",
			"run/policy.yaml": "-> ..data/policy.yaml", "run/teams": "-> ..data/teams"}, included: a},
		"a chain of links": {files: filetree.Files{"run/policy.yaml": "-> ../mid/policy.yaml", "mid/policy.yaml": "-> ../src/policy.yaml",
			"run/teams/b.yaml": b}, included: b},
		"a nested include":          {files: filetree.Files{"run/teams/a.yaml": "include: ../b.yaml\n", "run/b.yaml": b}, included: "include: ../b.yaml\n" + b},
		"fewer beside the link":     {files: filetree.Files{"src/teams/a.yaml": a, "src/teams/b.yaml": b, "run/teams/a.yaml": a}, included: a + b},
		"another text":              {files: filetree.Files{"src/teams/a.yaml": a, "run/teams/a.yaml": b}, refusal: differs},
		"another name":              {files: filetree.Files{"src/teams/a.yaml": a, "run/teams/b.yaml": b}, included: a, warning: "b.yaml beside it is left out"},
		"more beside the link":      {files: filetree.Files{"src/teams/a.yaml": a, "run/teams/a.yaml": a, "run/teams/b.yaml": b}, refusal: differs},
		"in neither":                {refusal: "matches no file"},
		"a link to nothing":         {files: filetree.Files{"run/teams/a.yaml": a, "run/teams/b.yaml": "-> gone.yaml"}, refusal: "cannot be read"},
		"a loop":                    {files: filetree.Files{"run/teams/a.yaml": a, "run/teams/b.yaml": "-> b.yaml"}, refusal: "cannot be read"},
		"a link beside a real file": {files: filetree.Files{"run/policy.yaml": main, "src/a.yaml": a, "run/teams/a.yaml": "-> ../../src/a.yaml"}, refusal: "link"},
	} {
		t.Run(name, func(t *testing.T) {
			files := filetree.Files{"src/policy.yaml": main, "run/policy.yaml": "-> ../src/policy.yaml"}
			maps.Copy(files, tt.files)
			filetree.Enter(t, files)
			policy := must.Get(policyfiles.Read("run/policy.yaml"))
			problems, warnings := policyfiles.Problems(policy)
			if tt.refusal != "" {
				if len(problems) != 1 || !strings.Contains(problems[0].What, tt.refusal) {
					t.Errorf("got %v, want %q", problems, tt.refusal)
				}
				return
			}
			if tt.warning != "" && (len(warnings) != 1 || !strings.Contains(warnings[0].What, tt.warning)) {
				t.Errorf("got %v, want the warning %q", warnings, tt.warning)
			}
			var included strings.Builder
			for _, file := range policyfiles.List(policy)[1:] {
				included.Write(file.Data)
			}
			if diff := cmp.Diff(tt.included, included.String()); diff != "" || problems != nil {
				t.Errorf("%v (-want +got):\n%s", problems, diff)
			}
		})
	}
}
