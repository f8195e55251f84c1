package main

import (
	"os"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// After the warm-up, the ratios of the rounds are 2, 1 and 3. The ratio of the medians would be 3.
const output = `BenchmarkMint/ours-2      	 1	 9000 ns/op	 9 cpu-ms/op
BenchmarkMint/bare-2      	 1	 1 ns/op
BenchmarkMint/ours#01-2   	 5	 20 ns/op	 1.5 cpu-ms/op
BenchmarkMint/bare#01-2   	 5	 10 ns/op
BenchmarkMint/ours#02-2   	 5	 400 ns/op	 1.5 cpu-ms/op
BenchmarkMint/bare#02-2   	 5	 400 ns/op
BenchmarkMint/ours#03-2   	 5	 30 ns/op	 1.5 cpu-ms/op
BenchmarkMint/bare#03-2   	 5	 10 ns/op
PASS
`

func TestFill(t *testing.T) {
	const both, rest = "Mint/ours Mint/bare", "\n| other <!-- Audit/all --> | 7 |\nText."
	for _, c := range []struct{ name, formulas, names, cells, more, want, fault string }{
		{name: "figures", formulas: "a.ns | a.ns/b.ns | 2*a.cpu_ms-1", cells: "0 | ?.?? | 9.9", want: "30 | 2.00 | 2.0"},
		{name: "quantiles", formulas: "p10(a.ns) | p90(a.ns) | max(b.ns)", cells: "0 | 0 | 0", want: "20 | 400 | 400"},
		{name: "cells that stay", formulas: " | c.ns", cells: "16 | –", want: "16 | –"},
		{name: "unknown metric", formulas: "1+a.bytes", cells: "0", fault: "line 2: cannot compute"},
		{name: "too few formulas", formulas: "a.ns", cells: "0 | 0", fault: "2 cells"},
		{name: "unknown benchmark", names: both + " Gone/x", fault: "there is no benchmark Gone/x"},
		{name: "unknown part of one that ran", names: both + " Mint/gone", fault: "there is no benchmark Mint/gone"},
		{name: "unused result", names: "Mint/ours", fault: "no row uses Mint/bare"},
		{name: "failed run", more: "--- FAIL: BenchmarkAudit\n", fault: "the run failed"},
	} {
		if c.names == "" {
			c.names = both
		}
		head := "<!-- columns: " + c.formulas + " -->\n| what <!-- " + c.names + " --> | "
		got, err := fill(head+c.cells+" |"+rest, output+c.more, map[string]bool{"Mint": true, "Audit": true})
		if c.fault != "" && (err == nil || !strings.Contains(err.Error(), c.fault)) {
			t.Errorf("%s: got %v, want an error with %q", c.name, err, c.fault)
		} else if want := head + c.want + " |" + rest; c.fault == "" && (err != nil || got != want) {
			t.Errorf("%s: got %q and %v, want %q", c.name, got, err, want)
		}
	}
}

// TestPageAndBenchmarksAgree checks the top-level names, which needs no run.
func TestPageAndBenchmarksAgree(t *testing.T) {
	const root = "../../../.."
	page := string(must.Get(os.ReadFile(root+"/docs/reference/performance.md"))) + string(must.Get(os.ReadFile(root+"/README.md")))
	exists := must.Get(declared(os.DirFS(root)))
	for line := range strings.Lines(page) {
		if m := rowLine.FindStringSubmatch(line); m != nil && !exists[top(strings.Fields(m[1])[0])] {
			t.Errorf("there is no benchmark for the row %s", line)
		}
	}
	for name := range exists {
		if !strings.Contains(page, "<!-- "+name) {
			t.Errorf("no row uses the benchmark %s", name)
		}
	}
}
