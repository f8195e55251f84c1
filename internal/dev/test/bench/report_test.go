//go:build bench && unix

package bench

import (
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/large"
	"github.com/cotalctl/cotalctl/internal/dev/test/timing"
)

// BenchmarkReportGrowth writes the report of each input and of one ten times as large, in turns, and gives the ratio of their CPU times.
func BenchmarkReportGrowth(b *testing.B) {
	n := timing.Size(100, 2)
	ways := timing.Ways{}
	for _, shape := range large.Reports {
		ways[shape.Name] = growth(reporting(b, shape, n), reporting(b, shape, 10*n))
	}
	timing.Turns(b, 3, ways)
}

// growth is a benchmark of two functions that return their CPU time in seconds.
func growth(small, big func(*testing.B) float64) func(*testing.B) {
	return func(b *testing.B) {
		var ofSmall, ofBig float64
		for b.Loop() {
			ofSmall += small(b)
			ofBig += big(b)
		}
		b.ReportMetric(1000*ofSmall/float64(b.N), "small-ms/op")
		b.ReportMetric(1000*ofBig/float64(b.N), "large-ms/op")
		b.ReportMetric(ofBig/ofSmall, "ratio")
	}
}

// reporting prepares an input of size n. The function that it returns writes the report, and gives its CPU time in seconds.
func reporting(b *testing.B, shape large.Report, n int) func(*testing.B) float64 {
	s := shell(b.TempDir())
	shape.Files(n).Write(string(s))
	last := len(shape.Lines) - 1
	for _, line := range shape.Lines[:last] {
		output(b, s.command(line))
	}
	return s.timed(shape.Lines[last])
}

// timed returns a function that runs a command, and gives its CPU time in seconds.
func (s shell) timed(line string) func(*testing.B) float64 {
	return func(b *testing.B) float64 {
		cmd := s.command(line)
		output(b, cmd)
		return cpuOf(cmd)
	}
}
