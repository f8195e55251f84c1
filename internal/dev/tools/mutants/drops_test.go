//go:build mutants

package main

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"gopkg.in/yaml.v3"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/needs"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
	"github.com/cotalctl/cotalctl/matrix"
)

// unneeded has the drops that pass the audit, each with the reason why nothing needs what it drops.
var unneeded = map[string]string{
	"AGENT-DENY-CREATE": "no row allows an agent what it denies, and A014 and COTAL-READ stop a row that would",
}

// TestShippedDrops takes one row, or one profile of a row, from the text of Cotal v0.5. With SLOW=1, it loads and audits every mutant.
// Otherwise it does so for a sample, and for those in which [drop.lacksGrant] finds nothing.
func TestShippedDrops(t *testing.T) {
	t.Parallel()
	c := must.Get(matrix.Embedded("cotal-v0.5"))
	files := must.Get(matrix.Files(c.Name))
	engine := engineOf(t, c)
	control := stoppedBy(t, files, engine)
	if control != nothing {
		t.Fatalf("the unchanged contract is stopped by %s", control)
	}
	all := dropsOf(t, c, files)
	sample := rand.New(rand.NewPCG(tier.Seed(), 0)).Perm(len(all))
	if os.Getenv("SLOW") != "1" {
		sample = sample[:4]
	}
	counts := map[string]int{}
	stale := maps.Clone(unneeded)
	for i, d := range all {
		lacks := d.lacksGrant(c)
		by := "needs.Of, without an audit"
		if !lacks || slices.Contains(sample, i) {
			by = stoppedBy(t, d.edited(files), engine)
			if lacks && by != checks.LostGrant && by != theLoader {
				t.Errorf("%s lacks a grant, but is stopped by %s", d, by)
			}
		}
		counts[d.class()+", stopped by "+by]++
		if by != nothing {
			continue
		}
		delete(stale, d.String())
		if unneeded[d.String()] == "" {
			t.Errorf("the audit passes without %s", d)
		}
	}
	for _, name := range sorted.Keys(stale) {
		t.Errorf("%s is listed as unneeded, but no such mutant passes", name)
	}
	table := fmt.Sprintf("%d mutants", len(all))
	for _, outcome := range sorted.Keys(counts) {
		table += fmt.Sprintf("\n%4d  %s", counts[outcome], outcome)
	}
	t.Log(table)
}

// What stops a mutant, apart from the codes of the audit.
const (
	theLoader = "the loader"
	nothing   = "nothing"
)

// stoppedBy loads and audits a contract. Of several codes, it returns that of a lost grant, or else the first.
func stoppedBy(t *testing.T, files map[string][]byte, engine audit.Ruler) string {
	t.Helper()
	folder := fstest.MapFS{}
	for file, text := range files {
		folder[file] = &fstest.MapFile{Data: text}
	}
	c, err := matrix.Load(folder, ".")
	if err != nil {
		t.Log(err)
		return theLoader
	}
	report, err := audit.Contract(audit.Config{Contract: c, Rules: engine, Now: time.Now()})
	if err != nil {
		t.Fatalf("the audit is incomplete: %v", err)
	}
	failing := slice.Filter(report.Findings, func(f audit.Finding) bool { return f.Severity == audit.Error && f.Waived == nil })
	codes := slice.Map(failing, func(f audit.Finding) string { return f.Code })
	switch {
	case len(codes) == 0:
		return nothing
	case slices.Contains(codes, checks.LostGrant):
		return checks.LostGrant
	}
	return slices.Min(codes)
}

// drop is a mutant without a row, or without one of its profiles.
type drop struct {
	file, id string
	rows     []*contract.Row // what the loader makes of the text; a duty gives several
	profile  string          // "" for the whole row
}

func dropsOf(t *testing.T, c *contract.Contract, files map[string][]byte) (all []drop) {
	t.Helper()
	left := slices.Clone(c.Rows)
	for _, file := range sorted.Keys(files) {
		_, lists := rowLists(file, files[file])
		for _, list := range lists {
			for _, item := range list.Content {
				d := drop{file: file, id: valueOf(item, "id").Value}
				written := func(row *contract.Row) bool {
					return path.Base(row.Pos.File) == path.Base(file) && row.Pos.Line == item.Line
				}
				d.rows = slice.Filter(left, written)
				left = slices.DeleteFunc(left, written)
				all = append(all, d)
				holders := c.HoldersOf(d.rows[0])
				if len(holders) < 2 {
					continue
				}
				for _, profile := range holders {
					d.profile = profile
					all = append(all, d)
				}
			}
		}
	}
	for _, row := range left {
		t.Errorf("no mutant drops row %s", row.ID)
	}
	return all
}

func (d drop) String() string {
	if d.profile == "" {
		return d.id
	}
	return d.id + " of " + d.profile
}

func (d drop) class() string {
	kind := "an allow"
	switch {
	case d.rows[0].Deny:
		kind = "a deny"
	case d.rows[0].Duty != "":
		kind = "a duty"
	}
	if d.profile != "" {
		return "a profile of " + kind
	}
	return kind
}

// lacksGrant makes the drop in the loaded contract, which is much quicker than in its text, and reports whether a need is then unmet.
func (d drop) lacksGrant(c *contract.Contract) bool {
	mutated := *c
	mutated.Rows = nil
	for _, row := range c.Rows {
		switch {
		case !slices.Contains(d.rows, row):
			mutated.Rows = append(mutated.Rows, row)
		case d.profile != "":
			narrowed := *row
			narrowed.Profiles = d.others(c.HoldersOf(row))
			mutated.Rows = append(mutated.Rows, &narrowed)
		}
	}
	return slices.ContainsFunc(needs.Of(&mutated, "main"), needs.Unmet)
}

func (d drop) others(profiles []string) []string {
	return slice.Filter(profiles, func(name string) bool { return name != d.profile })
}

// edited returns the files of the mutant.
func (d drop) edited(files map[string][]byte) map[string][]byte {
	root, lists := rowLists(d.file, files[d.file])
	isRow := func(item *yaml.Node) bool { return valueOf(item, "id").Value == d.id }
	list := slice.Find(lists, func(list *yaml.Node) bool { return slices.ContainsFunc(list.Content, isRow) })
	item := slice.Find(list.Content, isRow)
	row := d.rows[0]
	switch {
	case d.profile == "":
		list.Content = slices.DeleteFunc(list.Content, isRow)
	case slices.Contains(row.Profiles, "*"):
		setList(item, "except", append([]string{d.profile}, row.Except...))
	default:
		setList(item, "profile", d.others(row.Profiles))
	}
	files = maps.Clone(files)
	files[d.file] = must.Get(yaml.Marshal(root))
	return files
}

// rowLists parses a file of rows or of profiles, and finds its lists of rows. Other files have none.
func rowLists(file string, text []byte) (root *yaml.Node, lists []*yaml.Node) {
	if !strings.HasPrefix(file, "rows") && !strings.HasPrefix(file, "profiles/") {
		return nil, nil
	}
	root = &yaml.Node{}
	must.OK(yaml.Unmarshal(text, root))
	if root.Content[0].Kind == yaml.SequenceNode {
		return root, root.Content
	}
	for _, profile := range root.Content[0].Content {
		rows := valueOf(profile, "rows")
		if rows != nil {
			lists = append(lists, rows)
		}
	}
	return root, lists
}

func valueOf(mapping *yaml.Node, key string) *yaml.Node {
	for pair := range slices.Chunk(mapping.Content, 2) {
		if pair[0].Value == key {
			return pair[1]
		}
	}
	return nil
}

func setList(mapping *yaml.Node, key string, items []string) {
	if valueOf(mapping, key) == nil {
		mapping.Content = append(mapping.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: key}, &yaml.Node{})
	}
	must.OK(valueOf(mapping, key).Encode(items))
}
