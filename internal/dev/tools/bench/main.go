// Command bench fills the tables of Markdown pages with the results of benchmarks, which it reads from the output of go test -bench.
// It leaves the rows of benchmarks that did not run. Run it in the root of the module.
//
// Usage: bench [-n] PAGE... < RESULTS
//
// A comment before a table has a formula for each column but the first. A comment in a row names the results a, b and c:
//
//	<!-- columns: a.ns/1e3 | a.ns/b.ns -->
//	| what | µs | ratio |
//	|---|---:|---:|
//	| a mint <!-- Mint/compiled Mint/bare --> | 69.0 | 1.16 |
//
// A formula has numbers, + - * /, p10(x), p90(x), max(x) and the metrics of a result: a.cpu_ms is the metric cpu-ms/op of a, and a.ops_s is
// ops/s. It is computed for each round, and the cell gets the median. A column without a formula is left as it is.
//
// A cell keeps its number of decimals; write ?.?? into a new one. A cell without a number is left as it is.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"os"
	"regexp"
	"strings"
)

func main() {
	dry := flag.Bool("n", false, "check that page and results agree, and write nothing")
	flag.Parse()
	if err := run(flag.Args(), *dry); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// pageBreak joins the pages while they are filled, because a result needs a row on only one of them.
const pageBreak = "\n\f\n"

func run(paths []string, dry bool) error {
	var pages []string
	for _, path := range paths {
		page, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		pages = append(pages, string(page))
	}
	output, outputErr := io.ReadAll(os.Stdin)
	exists, sourceErr := declared(os.DirFS("."))
	if err := errors.Join(outputErr, sourceErr); err != nil {
		return err
	}
	filled, err := fill(strings.Join(pages, pageBreak), string(output), exists)
	if err != nil || dry {
		return err
	}
	pages = strings.Split(filled, pageBreak)
	for i, path := range paths {
		err = errors.Join(err, os.WriteFile(path, []byte(pages[i]), 0o644))
	}
	return err
}

var declaration = regexp.MustCompile(`(?m)^func Benchmark(\w+)\(`)

// declared returns the names of the benchmarks in files with the build tag bench.
func declared(module fs.FS) (map[string]bool, error) {
	names := map[string]bool{}
	return names, fs.WalkDir(module, ".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := fs.ReadFile(module, path)
		if text, tagged := strings.CutPrefix(string(source), "//go:build bench"); tagged {
			for _, m := range declaration.FindAllStringSubmatch(text, -1) {
				names[m[1]] = true
			}
		}
		return err
	})
}
