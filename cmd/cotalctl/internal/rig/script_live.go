//go:build integration

package rig

import (
	"bufio"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/rogpeppe/go-internal/testscript"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// LiveParams adds to ScriptParams the commands that only scripts of the integration tier have.
func LiveParams(t *testing.T, dir string) testscript.Params {
	params := ScriptParams(t, dir)
	maps.Copy(params.Cmds, map[string]func(*testscript.TestScript, bool, []string){
		"broker": Broker, "oldserver": oldServer, "stockserver": stockServerOn, "killstock": killStock, "configured": ConfiguredServer,
		"daemon": runDaemon, "job": Job, "plane": servePlane, "refchain": serveRefchain, "visitor": Visitor, "putrow": putRow,
		"holdlock": holdLock, "snapshot": snapshot, "remap": remap, "unpack": Unpack, "publicdir": publicDir, "freeaddress": FreeAddress,
		"request": RequestAs, "natsserver": NatsServer, "reload": reloadServer, "fillaccount": fillAccount,
		"member": member, "replicas": replicas,
	})
	setup := params.Setup
	params.Setup = func(env *testscript.Env) error {
		env.Values["members"] = members{}
		return setup(env)
	}
	return params
}

// [!] reload: the server of the last natsserver reloads its configuration. Its refusal goes to stderr.
func reloadServer(ts *testscript.TestScript, neg bool, args []string) {
	s, running := NatsServers.Load(ts)
	if len(args) > 0 || !running {
		ts.Fatalf("usage: [!] reload, after natsserver")
	}
	err := s.(*server.Server).Reload()
	if refused := err != nil; refused != neg {
		ts.Fatalf("reload: got %v, want a refusal: %t", err, neg)
	}
	fmt.Fprintln(ts.Stderr(), err)
}

// freeaddress VAR…: put a free HOST:PORT on loopback into each variable.
func FreeAddress(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) == 0 {
		ts.Fatalf("usage: freeaddress VAR...")
	}
	for i, port := range natstest.FreePorts(ts.Value("T").(testing.TB), len(args)) {
		ts.Setenv(args[i], fmt.Sprint("127.0.0.1:", port))
	}
}

// publicdir: continue in a new directory that every user can reach. Both $REPO and $WORK may lie below a private directory, whose mode a
// test must not change. That is why it is in /tmp and not in TMPDIR.
func publicDir(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) > 0 {
		ts.Fatalf("usage: publicdir")
	}
	dir, err := os.MkdirTemp("/tmp", "cotalctl-public-")
	ts.Check(err)
	ts.Defer(func() { _ = os.RemoveAll(dir) })
	ts.Check(errors.Join(os.Chmod(dir, 0o755), ts.Chdir(dir)))
}

// broker DIR VAR: run "cotalctl broker run" on DIR until the script ends, and put its URL into VAR.
func Broker(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: broker DIR VAR")
	}
	exe, err := exec.LookPath(filepath.Join(strings.Split(ts.Getenv("PATH"), string(filepath.ListSeparator))[0], "cotalctl"))
	ts.Check(err)
	cmd := exec.Command(exe, "broker", "run", "--dir", ts.MkAbs(args[0]), "--listen", "127.0.0.1:-1")
	cmd.Env = append(os.Environ(), "PATH="+ts.Getenv("PATH"))
	out, err := cmd.StdoutPipe()
	ts.Check(err)
	ts.Check(cmd.Start())
	ts.Defer(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		if err := cmd.Wait(); err != nil {
			ts.Logf("broker: %v", err)
		}
	})
	line, err := bufio.NewReader(out).ReadString('\n')
	ts.Check(err)
	ts.Setenv(args[1], strings.TrimSpace(line))
}
