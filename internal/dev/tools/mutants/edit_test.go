//go:build mutants || clients

package main

import (
	"cmp"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"gopkg.in/yaml.v3"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/audit/rego"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/matrix"
)

// edit changes the text of a contract.
type edit struct {
	// Add has declarations of one line each, under "rows", "profiles" or a key of resources.yaml.
	Add map[string][]string
	// Replace changes the first match in a file.
	Replace []struct{ File, Old, New string }
}

// edited loads a shipped contract with all the edits.
func edited(t *testing.T, name string, edits ...edit) *contract.Contract {
	t.Helper()
	files := must.Get(matrix.Files(name))
	added := map[string][]string{}
	for _, e := range edits {
		for _, r := range e.Replace {
			before, after, found := strings.Cut(string(files[r.File]), r.Old)
			if !found {
				t.Fatalf("%s does not contain %q", r.File, r.Old)
			}
			files[r.File] = []byte(before + r.New + after)
		}
		for section, lines := range e.Add {
			added[section] = append(added[section], lines...)
		}
	}
	for section, lines := range added {
		switch section {
		case "rows":
			files["rows-added.yaml"] = []byte("- " + strings.Join(lines, "\n- "))
		case "profiles":
			files["profiles/added.yaml"] = []byte(strings.Join(lines, "\n"))
		default:
			heading := "\n" + section + ":\n"
			before, after, _ := strings.Cut(string(files["resources.yaml"]), heading)
			files["resources.yaml"] = []byte(before + heading + "  " + strings.Join(lines, "\n  ") + "\n" + after)
		}
	}
	folder := fstest.MapFS{}
	for file, text := range files {
		folder[file] = &fstest.MapFile{Data: text}
	}
	c, err := matrix.Load(folder, ".")
	if err != nil {
		t.Fatalf("the edited contract does not load: %v", err)
	}
	return c
}

// engineOf compiles the rules of a contract. It returns nil if there are none.
func engineOf(t *testing.T, c *contract.Contract) audit.Ruler {
	t.Helper()
	if len(c.Rules) == 0 {
		return nil
	}
	engine, err := rego.New(t.Context(), rego.Config{Contract: c})
	if err != nil {
		t.Fatal(err)
	}
	return engine
}

// audited returns the findings that are not waived.
func audited(t *testing.T, cfg audit.Config) []audit.Finding {
	t.Helper()
	cfg.NoDeputies, cfg.Now = true, time.Now()
	report, err := audit.Contract(cfg)
	if err != nil {
		t.Fatalf("the audit is incomplete: %v", err)
	}
	return slices.DeleteFunc(report.Findings, func(f audit.Finding) bool { return f.Waived != nil })
}

// ruleMutant is an edit for which a Rego rule must report the row, store, consumer or profile About.
type ruleMutant struct {
	Rule, About string
	Edit        edit `yaml:",inline"`
}

// eachWithRules runs a subtest for each shipped contract that has rules. mutated is c with all its mutants in testdata.
func eachWithRules(t *testing.T, test func(t *testing.T, c, mutated *contract.Contract, mutants []ruleMutant)) {
	contracts := slices.DeleteFunc(must.Get(load("")), func(c *contract.Contract) bool { return len(c.Rules) == 0 })
	if len(contracts) == 0 {
		t.Fatal("no shipped contract has rules")
	}
	for _, c := range contracts {
		t.Run(c.Name, func(t *testing.T) {
			var mutants []ruleMutant
			text, err := os.ReadFile("testdata/rules-" + c.Name + ".yaml")
			if err := cmp.Or(err, yaml.Unmarshal(text, &mutants)); err != nil {
				t.Fatal(err)
			}
			var edits []edit
			for _, m := range mutants {
				edits = append(edits, m.Edit)
			}
			test(t, c, edited(t, c.Name, edits...), mutants)
		})
	}
}
