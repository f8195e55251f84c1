// Package timing helps tests that measure performance. Each figure is compared with a baseline from the same run and written to a section
// of a Markdown page.
package timing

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
	file   = flag.String("timing", "", "measure, and write the figures into this file; - prints them")
	rounds = flag.Int("rounds", 9, "how many rounds each median is of")
)

// Measuring skips the test unless -timing is set.
func Measuring(t *testing.T) {
	if *file == "" {
		t.Skip("only with -timing FILE: the figures are those of a machine with nothing else to do")
	}
}

// Medians measures every way once in each round, in an order that rotates, and returns the median of each. A first round warms up.
func Medians(ways ...func() float64) []float64 {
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
		middle[i] = Median(got[i])
	}
	return middle
}

// Median is the middle figure.
func Median(figures []float64) float64 { return slices.Sorted(slices.Values(figures))[len(figures)/2] }

// P50 returns a function for Medians that runs op n times and returns the median time in microseconds.
func P50(t *testing.T, n int, op func() error) func() float64 {
	return func() float64 {
		took := make([]float64, n)
		for i := range took {
			began := time.Now()
			if err := op(); err != nil {
				t.Fatal(err)
			}
			took[i] = float64(time.Since(began)) / float64(time.Microsecond)
		}
		return Median(took)
	}
}

// Rate returns a function for Medians that runs op n times in each of callers goroutines and returns the operations per second.
func Rate(t *testing.T, callers, n int, op func() error) func() float64 {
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

// Figure is a table row with at most one target. AtMost and AtLeast bound Got/Beside; AtMostMore bounds Got-Beside.
type Figure struct {
	What                        string // the row's label, including the unit
	Got, Beside                 float64
	AtMost, AtLeast, AtMostMore float64
}

// Row is the figure as a line of a table.
func (f Figure) Row() string {
	ratio, target := f.Got/f.Beside, ""
	verdict := map[bool]string{true: "met", false: "not met"}
	if f.AtMost > 0 {
		target = fmt.Sprintf("at most %g: **%s**", f.AtMost, verdict[ratio <= f.AtMost])
	} else if f.AtLeast > 0 {
		target = fmt.Sprintf("at least %g: **%s**", f.AtLeast, verdict[ratio >= f.AtLeast])
	} else if f.AtMostMore > 0 {
		target = fmt.Sprintf("at most %g above the baseline: **%s**", f.AtMostMore, verdict[f.Got-f.Beside <= f.AtMostMore])
	}
	return fmt.Sprintf("| %s | %.0f | %.0f | %.2f | %s |\n", f.What, f.Got, f.Beside, ratio, target)
}

// Report writes a section with a table of figures. baseline is the heading of the Beside column.
func Report(t *testing.T, title, text, baseline string, figures ...Figure) {
	text += fmt.Sprintf("\nThe figures are medians of %d rounds, in which the operation and its baseline take turns.\n\n| what | measured | %s | ratio | target |\n|---|---:|---:|---:|---|\n", *rounds, baseline)
	for _, f := range figures {
		text += f.Row()
	}
	WriteSection(t, title, text)
}

// WriteSection puts a section at the end of the file, in place of an earlier one with that title.
func WriteSection(t *testing.T, title, text string) {
	heading := "\n## " + title + "\n"
	section := heading + "\n" + strings.TrimSpace(text) + "\n"
	if *file == "-" {
		fmt.Print(section)
		return
	}
	page, err := os.ReadFile(*file)
	if err != nil {
		t.Fatal(err)
	}
	kept, rest, _ := strings.Cut(string(page), heading)
	if next := strings.Index(rest, "\n## "); next >= 0 {
		kept += rest[next:]
	}
	if err := os.WriteFile(*file, []byte(strings.TrimRight(kept, "\n")+"\n"+section), 0o644); err != nil {
		t.Fatal(err)
	}
}
