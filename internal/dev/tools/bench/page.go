package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

var (
	resultLine  = regexp.MustCompile(`(?m)^Benchmark(\S+?)(?:#\d+)?(?:-\d+)?\s+\d+\t(.*)`)
	failureLine = regexp.MustCompile(`(?m)^(--- )?FAIL.*`)
	cpuLine     = regexp.MustCompile(`(?m)^cpu: (.*\S)`)
	machineLine = regexp.MustCompile(`(?m)(<!-- machine -->).*`)
	columnsLine = regexp.MustCompile(`^<!-- columns:(.*)-->$`)
	rowLine     = regexp.MustCompile(`^\|[^|]*<!--(.*)-->`)
	numberCell  = regexp.MustCompile(`^ [-\d?]+\.?([\d?]*) $`)
	identifier  = strings.NewReplacer("/op", "", "/", "_", "-", "_")
)

// metrics are the figures of one benchmark, by unit and round.
type metrics map[string][]float64

// parse returns the results by name. The first of several rounds warms up, and is dropped.
func parse(output string) (map[string]metrics, error) {
	if failure := failureLine.FindString(output); failure != "" {
		return nil, fmt.Errorf("the run failed: %s", failure)
	}
	results, rounds := map[string]metrics{}, map[string]int{}
	for _, m := range resultLine.FindAllStringSubmatch(output, -1) {
		name, fields := m[1], strings.Fields(m[2])
		if rounds[name]++; rounds[name] <= 2 {
			results[name] = metrics{}
		}
		for ; len(fields) >= 2; fields = fields[2:] {
			figure, err := strconv.ParseFloat(fields[0], 64)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
			unit := identifier.Replace(fields[1])
			results[name][unit] = append(results[name][unit], figure)
		}
	}
	if len(results) == 0 {
		return nil, errors.New("no benchmark ran")
	}
	return results, nil
}

// top returns the top-level benchmark of a result.
func top(name string) string { return strings.Split(name, "/")[0] }

// fill returns the page with the figures of output. exists has the names of all top-level benchmarks.
func fill(page, output string, exists map[string]bool) (string, error) {
	results, err := parse(output)
	if err != nil {
		return "", err
	}
	ran, used := map[string]bool{}, map[string]bool{}
	for name := range results {
		ran[top(name)] = true
	}
	var faults []error
	var formulas []string
	lines := strings.Split(page, "\n")
	for i, line := range lines {
		if m := columnsLine.FindStringSubmatch(line); m != nil {
			formulas = strings.Split(m[1], "|")
		} else if m := rowLine.FindStringSubmatch(line); m != nil {
			names, r := strings.Fields(m[1]), row{}
			for k, name := range names {
				if used[name] = true; results[name] != nil {
					r[string(rune('a'+k))] = results[name]
				} else if ran[top(name)] || !exists[top(name)] {
					faults = append(faults, fmt.Errorf("line %d: there is no benchmark %s", i+1, name))
				}
			}
			if len(r) == len(names) {
				if lines[i], err = r.fill(line, formulas); err != nil {
					faults = append(faults, fmt.Errorf("line %d: %w", i+1, err))
				}
			}
		}
	}
	for _, name := range sorted.Keys(results) {
		if !used[name] {
			faults = append(faults, fmt.Errorf("no row uses %s", name))
		}
	}
	page = strings.Join(lines, "\n")
	if cpu := cpuLine.FindStringSubmatch(output); cpu != nil {
		page = machineLine.ReplaceAllString(page, fmt.Sprintf("$1 %s, %d logical CPUs, GOMAXPROCS %d, %s/%s, %s",
			cpu[1], runtime.NumCPU(), runtime.GOMAXPROCS(0), runtime.GOOS, runtime.GOARCH, runtime.Version()))
	}
	return page, errors.Join(faults...)
}

// row has the results that a row names, as a, b and so on.
type row map[string]metrics

func (r row) fill(line string, formulas []string) (string, error) {
	cells := strings.Split(line, "|")
	if len(cells)-3 != len(formulas) {
		return "", fmt.Errorf("got %d cells after the first, and %d formulas", len(cells)-3, len(formulas))
	}
	for i, formula := range formulas {
		cell := &cells[i+2]
		number := numberCell.FindStringSubmatch(*cell)
		if strings.TrimSpace(formula) == "" || number == nil {
			continue
		}
		e, err := parser.ParseExpr(formula)
		if err != nil {
			return "", err
		}
		rounds := r.compute(e)
		if rounds == nil {
			return "", fmt.Errorf("cannot compute %s from these results", types.ExprString(e))
		}
		*cell = fmt.Sprintf(" %.*f ", len(number[1]), quantile(rounds, 0.5))
	}
	return strings.Join(cells, "|"), nil
}

// compute returns the value of a formula in each round, or nil if it has an unknown part.
func (r row) compute(e ast.Expr) (rounds []float64) {
	switch e := e.(type) {
	case *ast.BasicLit:
		if n, err := strconv.ParseFloat(e.Value, 64); err == nil {
			return []float64{n}
		}
	case *ast.SelectorExpr:
		return r[types.ExprString(e.X)][e.Sel.Name]
	case *ast.CallExpr:
		q, known := map[string]float64{"p10": 0.1, "p90": 0.9, "max": 1}[types.ExprString(e.Fun)]
		if known && len(e.Args) == 1 && r.compute(e.Args[0]) != nil {
			return []float64{quantile(r.compute(e.Args[0]), q)}
		}
	case *ast.BinaryExpr:
		xs, ys := r.compute(e.X), r.compute(e.Y)
		for i := 0; xs != nil && ys != nil && i < max(len(xs), len(ys)); i++ {
			x, y := xs[i%len(xs)], ys[i%len(ys)]
			if z, known := map[token.Token]float64{token.ADD: x + y, token.SUB: x - y, token.MUL: x * y, token.QUO: x / y}[e.Op]; known {
				rounds = append(rounds, z)
			}
		}
	}
	return rounds
}

func quantile(figures []float64, q float64) float64 {
	return slices.Sorted(slices.Values(figures))[int(q*float64(len(figures)-1)+0.5)]
}
