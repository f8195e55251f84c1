//go:build integration

package fitness

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestDoctorRepliesThatNeverEnd floods the doctor with replies. It must end before its timeout and use little memory. It runs alone,
// because the peak memory of a child includes that of this process.
func TestDoctorRepliesThatNeverEnd(t *testing.T) {
	exe, err := exec.LookPath("cotalctl")
	natstest.OK(t, err)
	s := natstest.Start(t)
	creds := doctorsUser(t, s)
	peak := func(code int, args ...string) (int64, time.Duration, string) {
		start := time.Now()
		args = append([]string{"doctor", "--contract", "cotal-v0.5", "--server", s.URL(), "--creds", creds, "--timeout", "1h"}, args...)
		cmd := exec.CommandContext(rig.Bounded(t), exe, args...)
		cmd.Env = append(os.Environ(), "GOGC=") // measure with the default GOGC, not that of "make test-integration"
		out, err := cmd.CombinedOutput()
		var exit *exec.ExitError
		if err != nil && !errors.As(err, &exit) || cmd.ProcessState.ExitCode() != code {
			t.Fatalf("exit %d, want %d: %v %s", cmd.ProcessState.ExitCode(), code, err, out)
		}
		return cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss << 10, time.Since(start), string(out)
	}
	quiet, _, _ := peak(0)
	for _, size := range []int{2, 1 << 10, 512 << 10} {
		flood := s.Connect(t, s.System.User(t, jwt.Permissions{}))
		ended, stop := make(chan struct{}), make(chan struct{})
		end := sync.OnceFunc(func() { close(ended) }) // after a silence, the doctor asks again
		if _, err := flood.Subscribe("$SYS.REQ.SERVER.PING.VARZ", func(m *nats.Msg) {
			defer end()
			for reply := bytes.Repeat([]byte("x"), size); ; {
				select {
				case <-stop:
					return
				default:
					if flood.Publish(m.Reply, reply) != nil {
						return
					}
				}
			}
		}); err != nil {
			t.Fatal(err)
		}
		natstest.OK(t, flood.Flush())
		// Wait for two servers: with one, the doctor would finish before the flood. Now only its limits can end the wait.
		used, took, out := peak(1, "--servers", "2")
		close(stop)
		<-ended
		flood.Close()
		t.Logf("replies of %d bytes: %v, %d MiB at most; no flood: %d MiB", size, took, used>>20, quiet>>20)
		if used > quiet+256<<20 {
			t.Errorf("replies of %d bytes: used %d MiB, want at most %d MiB", size, used>>20, (quiet+256<<20)>>20)
		}
		if len(out) > 8<<10 || !strings.Contains(out, "replies") {
			t.Errorf("replies of %d bytes: got %d bytes of output: %s", size, len(out), out[:min(len(out), 2000)])
		}
	}
}
