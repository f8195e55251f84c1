//go:build integration && unix

package root_test

import (
	"net"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestEveryCommandSaysThatItWaits gives each command with --server one that accepts connections, and says nothing.
func TestEveryCommandSaysThatItWaits(t *testing.T) {
	s := rig.NewPlaneShell(t)
	template := reachFiles(s)
	for name, row := range rig.Reaching {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			silent := natstest.Must(net.Listen("tcp", "127.0.0.1:0"))(t)
			defer silent.Close()
			line := name + " --server nats://" + silent.Addr().String() + " " + strings.ReplaceAll(row.Args, "$PLANE", s.Exchange)
			var log natstest.Log
			cmd := exec.CommandContext(rig.Bounded(t), "cotalctl", strings.Fields(line)...)
			cmd.Dir = t.TempDir()
			cmd.Env = append(cmd.Environ(), "HOME="+cmd.Dir, "XDG_CONFIG_HOME="+cmd.Dir, app.QuietVariable+"=100ms")
			cmd.Stderr = &log
			rig.CopyTree(t, template, cmd.Dir)
			natstest.Must(cmd.StdinPipe())(t) // a client ends with its input
			natstest.OK(t, cmd.Start())
			defer func() {
				_ = cmd.Process.Kill()
				_ = cmd.Wait()
			}()
			log.Await(t, "waiting for a connection to ")
		})
	}
}

// TestStartDoesLittle counts what the packages allocate before main. Unlike time, that does not depend on the machine.
func TestStartDoesLittle(t *testing.T) {
	t.Parallel()
	const mostOfOurs, mostInAll = 40_000, 2_300_000
	cmd := exec.Command(natstest.Must(binaries.Cotalctl())(t), "--version")
	cmd.Env = append(cmd.Environ(), "GODEBUG=inittrace=1")
	trace := string(natstest.Must(cmd.CombinedOutput())(t))
	all := 0
	for _, line := range regexp.MustCompile(`(?m)^init (\S+) .* (\d+) bytes`).FindAllStringSubmatch(trace, -1) {
		bytes := natstest.Must(strconv.Atoi(line[2]))(t)
		all += bytes
		if strings.Contains(line[1], "cotalctl") && bytes > mostOfOurs {
			t.Errorf("%s allocates %d bytes at each start; make its tables on first use", line[1], bytes)
		}
	}
	if all == 0 || all > mostInAll {
		t.Errorf("the start allocates %d bytes, want at most %d:\n%s", all, mostInAll, trace)
	}
}
