package bench

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

var (
	timing = flag.String("timing", "", "measure, and write the figures into this file; - prints them")
	rounds = flag.Int("rounds", 9, "how many rounds each median is of")
)

// measuring skips a test unless figures are asked for.
func measuring(t *testing.T) {
	if *timing == "" {
		t.Skip("only with -timing FILE: the figures are those of a machine with nothing else to do")
	}
}

// medians measures every way once in each round, in an order that rotates, and returns the median of each. A first round warms up.
func medians(ways ...func() float64) []float64 {
	got := make([][]float64, len(ways))
	for round := range *rounds + 1 {
		for k := range ways {
			i := (round + k) % len(ways)
			if figure := ways[i](); round > 0 {
				got[i] = append(got[i], figure)
			}
		}
	}
	middle := make([]float64, len(ways))
	for i := range got {
		middle[i] = median(got[i])
	}
	return middle
}

func median(figures []float64) float64 { return slices.Sorted(slices.Values(figures))[len(figures)/2] }

// p50 is a way for medians: it runs op n times in turn, and gives the median time in microseconds.
func p50(t *testing.T, n int, op func() error) func() float64 {
	return func() float64 {
		took := make([]float64, n)
		for i := range took {
			began := time.Now()
			if err := op(); err != nil {
				t.Fatal(err)
			}
			took[i] = float64(time.Since(began)) / float64(time.Microsecond)
		}
		return median(took)
	}
}

// rate is a way for medians: each of the callers runs op n times, and it gives the operations of all in a second.
func rate(t *testing.T, callers, n int, op func() error) func() float64 {
	return func() float64 {
		var running sync.WaitGroup
		began := time.Now()
		for range callers {
			running.Go(func() {
				for range n {
					if err := op(); err != nil {
						t.Error(err)
						return
					}
				}
			})
		}
		if running.Wait(); t.Failed() {
			t.FailNow()
		}
		return float64(callers*n) / time.Since(began).Seconds()
	}
}

// figure is a row of a section. The target bounds got/beside: set atMost or atLeast, or neither.
type figure struct {
	what            string // with its unit
	got, beside     float64
	atMost, atLeast float64
}

func (f figure) row() string {
	ratio, target := f.got/f.beside, ""
	verdict := map[bool]string{true: "met", false: "not met"}
	if f.atMost > 0 {
		target = fmt.Sprintf("at most %g: **%s**", f.atMost, verdict[ratio <= f.atMost])
	} else if f.atLeast > 0 {
		target = fmt.Sprintf("at least %g: **%s**", f.atLeast, verdict[ratio >= f.atLeast])
	}
	return fmt.Sprintf("| %s | %.0f | %.0f | %.2f | %s |\n", f.what, f.got, f.beside, ratio, target)
}

// report writes a section with a table of figures. baseline heads the column of what they stand beside.
func report(t *testing.T, title, text, baseline string, figures ...figure) {
	text += fmt.Sprintf("\nMedians of %d alternating rounds.\n\n| what | measured | %s | ratio | target |\n|---|---:|---:|---:|---|\n", *rounds, baseline)
	for _, f := range figures {
		text += f.row()
	}
	writeSection(t, title, text)
}

// writeSection puts a section at the end of the file, in place of an earlier one with that title.
func writeSection(t *testing.T, title, text string) {
	heading := "\n## " + title + "\n"
	section := heading + "\n" + strings.TrimSpace(text) + "\n"
	if *timing == "-" {
		fmt.Print(section)
		return
	}
	page, err := os.ReadFile(*timing)
	if err != nil {
		t.Fatal(err)
	}
	kept, rest, _ := strings.Cut(string(page), heading)
	if next := strings.Index(rest, "\n## "); next >= 0 {
		kept += rest[next:]
	}
	if err := os.WriteFile(*timing, []byte(strings.TrimRight(kept, "\n")+"\n"+section), 0o644); err != nil {
		t.Fatal(err)
	}
}
