// Package timing helps the benchmarks behind docs/reference/performance.md. With -short they run one small round, which shows only that they work.
package timing

import (
	"slices"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// Ways are sub-benchmarks by name.
type Ways map[string]func(*testing.B)

// Turns runs each way once to warm up, and once in each round, in an order that rotates. With -count, all runs of one way would come
// before those of the next, and a change of the machine's load would change their ratio.
func Turns(b *testing.B, rounds int, ways Ways) {
	names := sorted.Keys(ways)
	for round := range Size(rounds+1, 1) {
		for i := range names {
			if name := names[(round+i)%len(names)]; !b.Run(name, ways[name]) {
				b.FailNow()
			}
		}
	}
}

// Size returns full, or short with -short.
func Size(full, short int) int {
	if testing.Short() {
		return short
	}
	return full
}

// Loop is a benchmark of op.
func Loop(op func() error) func(*testing.B) {
	return func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			if err := op(); err != nil {
				b.Fatal(err)
			}
		}
	}
}

// Load is a benchmark in which each caller runs op n times. It reports the median time of op, and how often it ran per second.
func Load(callers, n int, op func() error) func(*testing.B) {
	return func(b *testing.B) {
		var all []float64
		Loop(func() error {
			took, err := Calls(callers, Size(n, 1), op)
			all = append(all, took...)
			return err
		})(b)
		b.ReportMetric(Median(all)*1e6, "p50-µs")
		b.ReportMetric(float64(len(all))/b.Elapsed().Seconds(), "ops/s")
	}
}

// Calls runs op n times in each of callers goroutines, and returns the seconds that each call took.
func Calls(callers, n int, op func() error) ([]float64, error) {
	var group errgroup.Group
	took := make([]float64, callers*n)
	for own := range slices.Chunk(took, n) {
		group.Go(func() (err error) {
			for i := 0; i < n && err == nil; i++ {
				own[i] = Seconds(func() { err = op() })
			}
			return err
		})
	}
	return took, group.Wait()
}

// Seconds is how long do takes.
func Seconds(do func()) float64 {
	began := time.Now()
	do()
	return time.Since(began).Seconds()
}

// Median is the middle figure.
func Median(figures []float64) float64 { return slices.Sorted(slices.Values(figures))[len(figures)/2] }

// Figures are metrics by unit.
type Figures map[string]float64

// Report adds the figures to the result of b, in place of its time. Call it after b.Loop has begun, which clears them.
func (f Figures) Report(b *testing.B) {
	b.ReportMetric(0, "ns/op")
	for unit, figure := range f {
		b.ReportMetric(figure, unit)
	}
}
