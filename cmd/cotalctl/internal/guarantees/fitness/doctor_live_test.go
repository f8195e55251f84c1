//go:build integration

package fitness

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"io"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/doctorcmd"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/cotalcmd"
	"github.com/cotalctl/cotalctl/internal/tool/jobs"
)

// TestDoctorWatch replaces the server under a running --watch. The watch reports the new server's failure, and exits with the code of its
// last round.
func TestDoctorWatch(t *testing.T) {
	t.Parallel()
	dir, d := rig.Provisioned(t, "main")
	opts := rig.NodeOptions(t, d, "n1")
	opts.StoreDir = filepath.Join(dir, "jetstream") // the store that has the space
	small := opts.Clone()
	s := rig.StartNode(t, opts)
	url := s.ClientURL()
	port := s.Addr().(*net.TCPAddr).Port

	reader, writer := io.Pipe()
	ctx, cancel := context.WithCancel(t.Context())
	var errs bytes.Buffer
	a := &app.App{Ctx: ctx, Stdout: writer, Stderr: &errs, Now: time.Now, Rand: rand.Reader, Given: map[string]bool{"dir": true},
		Plane: cotalcmd.Plane{}}
	c := &doctorcmd.DoctorCmd{Watch: true, Every: doctorcmd.LeastEvery, Servers: 1, Snapshot: filepath.Join(dir, "last.json"),
		DirFlag: flags.DirFlag{Dir: dir}, Output: "text"}
	c.Server, c.Timeout = url, flags.WaitFlag(2*time.Second)
	ended := make(chan error, 1)
	go func() {
		err := c.Run(a)
		writer.CloseWithError(io.EOF)
		ended <- err
	}()
	lines := bufio.NewScanner(reader)
	await := func(parts ...string) {
		t.Helper()
		for lines.Scan() {
			missing := 0
			for _, part := range parts {
				if !strings.Contains(lines.Text(), part) {
					missing++
				}
			}
			if missing == 0 {
				return
			}
			t.Logf("passed over %s", lines.Text())
		}
		<-ended
		t.Fatalf("no line with %q: %s", parts, errs.String())
	}
	time.AfterFunc(rig.Patience, cancel) // ends the test if an awaited line never comes
	await("Z FIT: ", " passed on 1 server")
	s.Shutdown()
	s.WaitForShutdown()
	await(" LOST: server "+url+": ", "hint: ")
	small.Port = port
	natstest.LimitLines(small, 4096)
	rig.StartNode(t, small)
	await(" NOT FIT: 1 check failed on n1; failed: D004 max_control_line on n1")
	cancel()
	if err := <-ended; err == nil || jobs.CodeOf(err) != exit.CodeFindings {
		t.Errorf("got %v, want the exit code of the last round", err)
	}
	if out, _ := rig.Command(t, 3, "doctor", "--dir", dir, "--from", c.Snapshot, "--servers", "1"); !strings.Contains(out, "\nFAIL D004 ") {
		t.Errorf("the snapshot of the last round, got\n%s", out)
	}
}
