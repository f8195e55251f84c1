//go:build unix

package root_test

import (
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestFirstInterruptEndsExplainOnASilentPipe(t *testing.T) {
	t.Parallel()
	const soon = 15 * time.Second // a command that ignores the signal is ended after this time
	for _, interrupt := range []bool{true, false} {
		var out natstest.Log
		cmd := exec.CommandContext(rig.Bounded(t), "cotalctl", "explain", "-")
		cmd.Stdout, cmd.Stderr = &out, &out
		stdin := must.Get(cmd.StdinPipe())
		must.OK(cmd.Start())
		// This is more than a pipe holds, so the command is reading, and handles signals, when the write returns.
		must.Get(io.WriteString(stdin, "nats: Authorization Violation\n"+strings.Repeat(strings.Repeat(" ", 1023)+"\n", 1100)))
		start, want, says := time.Now(), 0, "login refused"
		if interrupt {
			want, says = 1, "interrupted"
			must.OK(cmd.Process.Signal(os.Interrupt))
		} else {
			must.OK(stdin.Close())
		}
		err := cmd.Wait()
		if took := time.Since(start); cmd.ProcessState.ExitCode() != want || interrupt && took >= soon {
			t.Errorf("interrupt %v: ended with %v after %v, want exit %d within %v", interrupt, err, took, want, soon)
		}
		rig.WantMatch(t, out.String(), says, true)
	}
}
