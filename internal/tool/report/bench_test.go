//go:build bench

package report

import (
	"encoding/json"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/dev/test/timing"
)

func BenchmarkReport(b *testing.B) {
	dir := b.TempDir()
	audittest.WriteFile(b, filepath.Join(dir, "empty.html"), []byte("<!doctype html><h1>empty</h1>"))
	inputs, before := sizes(b)
	for name, e := range inputs {
		b.Run(name+"/generate", func(b *testing.B) {
			for b.Loop() {
				r := e.report(before[name])
				b.ReportMetric(float64(writePage(b, dir, name, r)/1000), "KB")
				b.ReportMetric(float64(len(r.Groups)), "sets")
			}
		})
	}
	var got struct {
		Version string
		Pages   map[string]timing.Figures
	}
	audittest.Must(b, json.Unmarshal(runNode(b, dir, "timing.js", strconv.Itoa(timing.Size(9, 1))), &got))
	b.Log("Chromium", got.Version)
	for name, milliseconds := range got.Pages {
		b.Run(name+"/open", milliseconds.Report)
	}
}
