//go:build integration

package rig

import (
	"bufio"
	"os"
	"os/exec"
	"strings"
	"syscall"

	"github.com/rogpeppe/go-internal/testscript"
)

// servePlane is "plane [FLAG…]": it runs plane serve until the script ends. $COTALCTL_PLANE is its URL, and plane.log its log.
func servePlane(ts *testscript.TestScript, _ bool, args []string) {
	log, err := os.Create(ts.MkAbs("plane.log"))
	ts.Check(err)
	defer log.Close()
	cmd := exec.Command("cotalctl", append([]string{"plane", "serve", "--exchange", "127.0.0.1:0", "--timeout", "1m"}, args...)...)
	cmd.Dir, cmd.Stderr = ts.MkAbs("."), log
	out, err := cmd.StdoutPipe()
	ts.Check(err)
	ts.Check(cmd.Start())
	ts.Defer(func() { _, _ = cmd.Process.Signal(syscall.SIGTERM), cmd.Wait() })
	url, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		ts.Fatalf("the plane did not start:\n%s", ts.ReadFile("plane.log"))
	}
	ts.Setenv("COTALCTL_PLANE", strings.TrimSpace(url))
}
