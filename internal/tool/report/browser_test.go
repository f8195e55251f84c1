package report

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

var (
	node   = flag.String("node", "", "run the browser tests with this Node.js")
	shots  = flag.String("shots", "", "save pages, screenshots and PDFs in this directory")
	timing = flag.String("timing", "", "measure, and write the figures into this file")
)

// runNode runs a script of testdata/browser on a directory of pages.
func runNode(t *testing.T, pages string, args ...string) []byte {
	cmd := exec.CommandContext(t.Context(), *node, args...)
	cmd.Dir, cmd.Env, cmd.Stderr = "testdata/browser", append(os.Environ(), "PAGES="+pages), t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v\n%s", args, err, out)
	}
	return out
}

func writePage(t *testing.T, dir, name string, r *Report) int {
	page := must.Get(r.HTML())
	audittest.WriteFile(t, filepath.Join(dir, name+".html"), page)
	return len(page)
}

func TestBrowser(t *testing.T) {
	if *node == "" {
		t.Skip("make browser runs this")
	}
	dir := t.TempDir()
	e, before := shop(t)
	writePage(t, dir, "shop", e.report(before))
	writePage(t, dir, "company", company(t, 500, "US", "ASIA", "SOUTH", "NORTH", "EU").report(nil))
	writePage(t, dir, "different", different(t, 650).report(nil))
	writePage(t, dir, "markup", configured(t, "markup.conf", "").report(nil))
	writePage(t, dir, "overlap", configured(t, "overlap.conf", policyOf("p", []string{"orders"})).report(nil))
	t.Logf("%s", runNode(t, dir, "--test", "--test-reporter=spec", "page.test.js"))
	if *shots != "" {
		writeSizes(t, *shots)
		runNode(t, *shots, "shots.js")
	}
}

// size is a benchmark page, with the first cells of its result row.
type size struct{ name, cells string }

func writeSizes(t *testing.T, dir string) (sizes []size) {
	add := func(name string, e *estate, before *Report) {
		start := time.Now()
		r := e.report(before)
		bytes := writePage(t, dir, name, r)
		sizes = append(sizes, size{name, fmt.Sprintf("%s | %s | %.2f | %s",
			totals(r.Groups, r.Things), number(len(r.Groups)), time.Since(start).Seconds(), number(bytes/1000))})
	}
	e, before := shop(t)
	add("5", e, before)
	add("500", company(t, 500, "SHOP"), nil)
	add("10000", company(t, 10_000, "US", "ASIA", "EU"), nil)
	add("2500-different", different(t, 2_500), nil)
	add("10000-different", different(t, 10_000), nil)
	return sizes
}

const timingHead = `## Report

"Generating" is one run that reads the user JWTs and a policy, audits them and writes the HTML page. "Opening" lasts from the start of the
navigation until headless Chromium %s has loaded and painted the page; the table shows the median of %d rounds and the slowest round.
"First click" is the time that the page takes to respond to the first click on a name, which includes reading the page's data.

| page | permission sets | generating, s | KB | opening, ms | slowest, ms | first click, ms | opens in under a second |
|---|---:|---:|---:|---:|---:|---:|---|
`

func TestTiming(t *testing.T) {
	if *timing == "" {
		t.Skip("make bench runs this")
	}
	dir := t.TempDir()
	audittest.WriteFile(t, filepath.Join(dir, "empty.html"), []byte("<!doctype html><h1>empty</h1>"))
	sizes := append([]size{{"empty", "an empty page | | |"}}, writeSizes(t, dir)...)
	var got struct {
		Version string
		Rounds  int
		Pages   map[string]struct{ Open, Worst, Follow float64 }
	}
	audittest.Must(t, json.Unmarshal(runNode(t, dir, "timing.js"), &got))
	section := fmt.Sprintf(timingHead, got.Version, got.Rounds)
	for _, s := range sizes {
		p, verdict := got.Pages[s.name], "not met"
		if p.Open > 0 && p.Open < 1000 {
			verdict = "met"
		}
		section += fmt.Sprintf("| %s | %.0f | %.0f | %.0f | **%s** |\n", s.cells, p.Open, p.Worst, p.Follow, verdict)
	}
	kept, rest, _ := strings.Cut(string(must.Get(os.ReadFile(*timing))), "\n## Report\n")
	if next := strings.Index(rest, "\n## "); next >= 0 {
		kept += rest[next:]
	}
	audittest.Must(t, os.WriteFile(*timing, []byte(kept+"\n"+section), 0o644))
}
