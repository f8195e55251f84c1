//go:build bench && unix

package bench

import (
	"fmt"
	"os/exec"
	"sync"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/timing"
)

// BenchmarkRevocations compares 16 revoke commands at once with 16 in a row. Each must succeed.
func BenchmarkRevocations(b *testing.B) {
	s := newSite(b, 1)
	timing.Turns(b, 5, timing.Ways{
		"serial": func(b *testing.B) {
			for b.Loop() {
				for _, cmd := range s.revocations(b) {
					output(b, cmd)
				}
			}
		},
		"parallel": func(b *testing.B) {
			for b.Loop() {
				runAtOnce(b, s.revocations(b))
			}
		},
	})
}

// revocations mints users outside of the measured time, and returns the commands that revoke them.
func (s *site) revocations(b *testing.B) (commands []*exec.Cmd) {
	b.StopTimer()
	defer b.StartTimer()
	for i := range timing.Size(16, 2) {
		file := fmt.Sprintf("user%d.creds", i)
		output(b, s.command("mint web --space s0 -o "+file))
		commands = append(commands, s.command("revoke "+file+" --space s0 --server "+s.urls))
	}
	return commands
}

func runAtOnce(b *testing.B, commands []*exec.Cmd) {
	var running sync.WaitGroup
	for _, cmd := range commands {
		running.Go(func() {
			if said, err := cmd.CombinedOutput(); err != nil {
				b.Errorf("%s: %v\n%s", cmd, err, said)
			}
		})
	}
	running.Wait()
}
