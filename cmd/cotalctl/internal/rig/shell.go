package rig

import (
	"bufio"
	"context"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// Paste runs lines in bash, and fails if one of them fails.
func Paste(t *testing.T, dir, lines string) {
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

// RunBroker runs a broker's command line until the test ends, and returns its client URL.
func RunBroker(t *testing.T, dir, line string) string {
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
