package root

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strconv"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestMain(m *testing.M) {
	if code, ok := killable(); ok {
		os.Exit(code)
	}
	testscript.Main(lean{m}, map[string]func(){
		"watched":  runWatched,
		"cotalctl": func() { os.Exit(Run(os.Args[1:], os.Stdin, os.Stdout, os.Stderr)) },
		"limited":  func() { os.Exit(limited(os.Args[1:])) },
		"asuser":   func() { os.Exit(asUser(os.Args[1:])) },
		"sample":   runSample,
	})
}

// lean resets GOGC in the test process. The value from "make test" would raise its peak memory, which the kernel also counts for its
// children, and TestDoctorRepliesThatNeverEnd limits theirs.
type lean struct{ *testing.M }

func (m lean) Run() int {
	debug.SetGCPercent(100)
	return m.M.Run()
}

// TestScripts runs every script below testdata/script. "exits N cmd…" asserts an exact exit code, which the built-in exec
// cannot.
func TestScripts(t *testing.T) {
	dir := filepath.Join("..", "..", "..", "..", "testdata", "script")
	scripts, err := filepath.Glob(filepath.Join(dir, "*.txtar"))
	if err != nil || len(scripts) == 0 {
		t.Fatalf("no scripts in %s: %v", dir, err)
	}
	testscript.Run(t, scriptParams(t, dir))
}

// scriptParams returns the commands and the environment of the scripts in dir.
func scriptParams(t *testing.T, dir string) testscript.Params {
	repo, err := filepath.Abs(filepath.Join("..", "..", "..", ".."))
	natstest.OK(t, err)
	return testscript.Params{
		Dir:                 dir,
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"exits": exits, "lacks": lacks, "broker": broker, "onlynone": onlyNone, "remap": remap, "sameas": sameAs, "truncate": truncate,
			"oldserver": oldServer, "holdlock": holdLock, "snapshot": snapshot, "stockserver": stockServerOn, "killstock": killStock, "edit": edit,
			"nscstore":    nscStore,
			"unpack":      unpack,
			"certificate": certificate,
			"identities":  identities,
			"daemon":      runDaemon,
			"job":         job,
			"visitor":     visitor,
			"putrow":      putRow,
			"configured":  configuredServer,
			"encode":      encode,
			"plane":       servePlane,
			"refchain":    serveRefchain,
			"publicdir":   publicDir,
		},
		Condition: func(name string) (bool, error) {
			if name != "root" {
				return false, errors.New("unknown condition")
			}
			return os.Geteuid() == 0, nil
		},
		Setup: func(env *testscript.Env) error {
			env.Values["T"] = env.T()
			env.Setenv("REPO", repo)
			env.Setenv("GOGC", os.Getenv("GOGC")) // scripts inherit no environment
			env.Setenv("U", "aaaaaaaaaaaaaaaaaaaaaaaaaa")
			env.Setenv("OWNER", "u_aaaaaaaaaaaaaaaaaaaaaaaaaa")
			return nil
		},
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

// exits N command args: run and compare the exit code.
func exits(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: exits N command [args...]")
	}
	want, err := strconv.Atoi(args[0])
	if err != nil {
		ts.Fatalf("exits: %v", err)
	}
	got := 0
	if err := ts.Exec(args[1], args[2:]...); err != nil {
		var exit *exec.ExitError
		if !errors.As(err, &exit) {
			ts.Fatalf("exits: %v", err)
		}
		got = exit.ExitCode()
	}
	if got != want {
		ts.Fatalf("%v exited %d, want %d", args[1:], got, want)
	}
}
