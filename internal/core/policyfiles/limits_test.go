package policyfiles_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/matrix"
)

func numbered(n int, format string) string {
	var all []string
	for i := range n {
		all = append(all, fmt.Sprintf(format, i))
	}
	return strings.Join(all, ", ")
}

func TestLimits(t *testing.T) {
	const head = "policy: shop\nprofiles: {p: {publish: a}}\n"
	including := func(text string) func(int) map[string]string {
		return func(n int) map[string]string {
			texts := map[string]string{"policy.yaml": head + "include: teams/*.yaml"}
			for i := range n {
				texts[fmt.Sprintf("teams/%d.yaml", i)] = text
			}
			return texts
		}
	}
	for _, c := range []struct {
		want         string
		within, over int
		files        func(n int) map[string]string
	}{
		{"at most 2000 files", 1999, 2000, including("profiles: {}")},
		{"4 MiB in all", 4, 5, including("profiles: {}\n#" + strings.Repeat(`"`, 1<<20-100))}, // a quote takes two bytes in the stored copy
		{"at most 32 environments", 32, 33, func(n int) map[string]string {
			return map[string]string{"policy.yaml": head + "environments: [" + numbered(n, "e%d") + "]"}
		}},
		{"more than 100000 values from sets", 2, 101, func(n int) map[string]string {
			return map[string]string{"policy.yaml": "policy: shop\nsets: {s: {publish: [" + numbered(1000, "a.%d") + "]}}\n" +
				"profiles: {" + numbered(n, "p%d: {sets: s}") + "}"}
		}},
	} {
		t.Run(c.want, func(t *testing.T) {
			read := func(texts map[string]string) *policyfiles.Files {
				dir := t.TempDir()
				writeFiles(dir, texts)
				return must.Get(policyfiles.Read(filepath.Join(dir, "policy.yaml"))).Each()[0]
			}
			within := read(c.files(c.within))
			stored := read(map[string]string{"policy.yaml": string(policyfiles.Text(within))})
			for form, files := range map[string]*policyfiles.Files{"files": within, "stored copy": stored} {
				if _, err := matrix.LoadPolicy(files); err != nil {
					t.Errorf("%s within the limit: %v", form, err)
				}
			}
			if _, err := matrix.LoadPolicy(read(c.files(c.over))); strings.Count(fmt.Sprint(err), c.want) != 1 {
				t.Errorf("over the limit: got %v", err)
			}
		})
	}
}

func TestTooManyEnvironmentsAreNotAllLoaded(t *testing.T) {
	t.Parallel()
	files := policyfiles.Parse("p.yaml", []byte("policy: p\nenvironments: ["+strings.Repeat("e, ", 5000)+"e]\n"))
	if got := len(files.Each()); got != policyfiles.MaxEnvironments {
		t.Errorf("got %d environments to load, want %d", got, policyfiles.MaxEnvironments)
	}
}

func TestReplaceBeyondTheSizeOfAFile(t *testing.T) {
	t.Parallel()
	files := policyfiles.Parse("p.yaml", []byte("policy: p\nprofiles: {a: {}}\n"))
	files, err := policyfiles.Replace(files, "profiles", "a", strings.Repeat("x", 1<<20))
	if err == nil && policyfiles.List(files)[0].Err == nil {
		t.Error("a file above the limit has no error")
	}
}
