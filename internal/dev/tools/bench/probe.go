package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"
)

const (
	probeOperations = 200_000          // minimum
	probeTarget     = 30 * time.Second // upper limit
)

// probeFigures are the JSON report of a probe of the default contract, and the times of its process.
type probeFigures struct {
	Operations    int
	Disagreements []struct{}
	wall, cpu     time.Duration
}

func measureProbe(ctx context.Context) (f probeFigures, err error) {
	dir, err := os.MkdirTemp("", "bench-")
	if err != nil {
		return f, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	c := command{dir: dir}
	if err := c.build(ctx, "cotalctl", "github.com/cotalctl/cotalctl/cmd/cotalctl"); err != nil {
		return f, err
	}
	cmd := exec.CommandContext(ctx, c.path("cotalctl"), "probe", "--all", "-o", "json")
	cmd.Dir, cmd.Stderr = dir, os.Stderr
	start := time.Now()
	out, err := cmd.Output()
	if err != nil {
		return f, err
	}
	f.wall, f.cpu = time.Since(start), cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime()
	err = json.Unmarshal(out, &f)
	return f, err
}

// runProbe prints only the probe's section.
func runProbe(ctx context.Context, o options, stdout io.Writer) error {
	if o.out != "" {
		return errors.New("-probe cannot be combined with -o")
	}
	f, err := measureProbe(ctx)
	if err != nil {
		return err
	}
	var text bytes.Buffer
	f.table(&text)
	_, err = text.WriteTo(stdout)
	return err
}

func (f probeFigures) table(b *bytes.Buffer) {
	b.WriteString("\n## Probe\n\nThe table shows one run of `cotalctl probe --all` on the default contract. The times include the embedded broker\n" +
		"and the tests of effects and residuals.\n\n" +
		"| operations | disagreements | wall, s | CPU, s |\n|---:|---:|---:|---:|\n")
	fmt.Fprintf(b, "| %d | %d | %.1f | %.1f |\n", f.Operations, len(f.Disagreements), f.wall.Seconds(), f.cpu.Seconds())
	fmt.Fprintf(b, "\nTarget: the probe tries at least %d operations in less than %.0f s: **%s**.\n", probeOperations, probeTarget.Seconds(),
		verdict(f.Operations >= probeOperations && f.wall < probeTarget))
}
