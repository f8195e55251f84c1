//go:build bench && unix

package bench

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/dev/test/large"
	"github.com/cotalctl/cotalctl/internal/dev/test/timing"
)

// BenchmarkBesidePolicy compares the CPU time for 2,000 hand-written users beside 400 profiles with that for a tenth of both.
func BenchmarkBesidePolicy(b *testing.B) {
	n := timing.Size(200, 5)
	ways := timing.Ways{}
	for name, files := range large.BesidePolicy {
		small := shell(b.TempDir())
		big := shell(b.TempDir())
		files(n).Write(string(small))
		files(10 * n).Write(string(big))
		ways["audit/"+name] = growth(small.auditing(n), big.auditing(10*n))
		const report = "report nats.conf --contract shop.yaml -o report.html"
		ways["report/"+name] = growth(small.timed(report), big.timed(report))
	}
	timing.Turns(b, 3, ways)
}

// auditing is like [shell.timed] for an audit that has findings.
func (s shell) auditing(users int) func(*testing.B) float64 {
	return func(b *testing.B) float64 {
		cmd := s.command("audit nats.conf --contract shop.yaml")
		text, err := cmd.CombinedOutput()
		checked := strings.Contains(strings.ReplaceAll(string(text), ",", ""), fmt.Sprintf("Checked %d users", users))
		if !checked || cmd.ProcessState.ExitCode() != exit.CodeFindings {
			b.Fatalf("got %v, want findings about %d users:\n%s", err, users, text)
		}
		return cpuOf(cmd)
	}
}
