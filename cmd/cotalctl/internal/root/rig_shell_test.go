package root

import (
	"bufio"
	"context"
	"go/doc/comment"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// exampleCommands returns the indented blocks of a help text that contain commands.
func exampleCommands(detail string) []string {
	var out []string
	for _, block := range new(comment.Parser).Parse(detail).Content {
		if code, ok := block.(*comment.Code); ok && strings.Contains(code.Text, "cotalctl ") {
			out = append(out, code.Text)
		}
	}
	return out
}

// paste runs lines in bash, and fails if one of them fails.
func paste(t *testing.T, dir, lines string) {
	t.Helper()
	if strings.Contains(lines, "~/") {
		return // the example would write into the real home directory
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-e", "-c", lines)
	cmd.Dir = dir
	began := time.Now()
	out, err := cmd.CombinedOutput()
	t.Logf("%4d ms  %.60q", time.Since(began).Milliseconds(), lines)
	if err != nil {
		t.Errorf("%v:\n%s\n%s", err, lines, out)
	}
}

// runBroker runs a broker's command line until the test ends, and returns its client URL.
func runBroker(t *testing.T, dir, line string) string {
	t.Helper()
	cmd := exec.Command("bash", "-c", "exec "+line)
	cmd.Dir = dir
	out, err := cmd.StdoutPipe()
	natstest.OK(t, err)
	natstest.OK(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		_ = cmd.Wait()
	})
	url, err := bufio.NewReader(out).ReadString('\n')
	if err != nil || !strings.HasPrefix(url, "nats://") {
		t.Errorf("%s: got %q, %v, want the URL", line, url, err)
	}
	return strings.TrimSpace(url)
}
