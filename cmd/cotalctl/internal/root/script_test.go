package root

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
)

// programs are the names under which the test binary is on PATH. Files with a build tag add their own.
var programs = map[string]func(){
	"watched":  runWatched,
	"cotalctl": func() { os.Exit(Run(os.Args[1:], os.Stdin, os.Stdout, os.Stderr)) },
}

func TestMain(m *testing.M) { testscript.Main(isolated{m}, programs) }

// isolated keeps the environment away from the test process: the user's own settings, and the Makefile's GOGC. That would raise its peak
// memory, which the kernel also counts for its children, and TestDoctorRepliesThatNeverEnd limits theirs.
type isolated struct{ *testing.M }

func (m isolated) Run() int {
	debug.SetGCPercent(100)
	for _, setting := range os.Environ() {
		name, _, _ := strings.Cut(setting, "=")
		if family, _, _ := strings.Cut(name, "_"); slices.Contains([]string{"COTALCTL", "NATS", "AEP"}, family) {
			os.Unsetenv(name)
		}
	}
	os.Setenv(app.QuietVariable, "3s") // a busy machine makes any step slow
	return m.M.Run()
}

// TestScripts runs the scripts of testdata/script. They have no command that keeps a process running; see TestLiveScripts for those.
// "exits N cmd…" asserts an exact exit code, which the built-in exec cannot.
func TestScripts(t *testing.T) {
	t.Parallel()
	testscript.Run(t, scriptParams(t, scriptsDir))
}

const scriptsDir = "../../../../testdata/script"

// scriptParams returns the commands and the environment of the scripts in dir. The condition [long] holds with the build tag long.
func scriptParams(t *testing.T, dir string) testscript.Params {
	binaries.Uncached() // the commands read files below $REPO
	repo, err := filepath.Abs(filepath.Join("..", "..", "..", ".."))
	natstest.OK(t, err)
	return testscript.Params{
		Dir:                 dir,
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"exits": exits, "lacks": lacks, "onlynone": onlyNone, "sameas": sameAs, "truncate": truncate, "edit": edit, "encode": encode,
			"nscstore": nscStore, "certificate": certificate, "identities": identities, "refmesh": referenceMesh,
			"hasmode": hasMode, "dayafter": dayAfter,
		},
		Condition: func(name string) (bool, error) {
			holds, known := map[string]bool{"root": os.Geteuid() == 0, "long": tier.Long}[name]
			if !known {
				return false, errors.New("unknown condition")
			}
			return holds, nil
		},
		Setup: func(env *testscript.Env) error {
			env.Values["T"] = env.T()
			env.Setenv("REPO", repo)
			env.Setenv("GOGC", os.Getenv("GOGC")) // scripts inherit no environment
			if !tier.Long {
				env.Setenv("GOMAXPROCS", "1") // the scripts fill the cores, and each command's idle threads would only spin
			}
			env.Setenv(app.QuietVariable, "1m")
			env.Setenv("U", "aaaaaaaaaaaaaaaaaaaaaaaaaa")
			env.Setenv("OWNER", "u_aaaaaaaaaaaaaaaaaaaaaaaaaa")
			return nil
		},
	}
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
	if stateCopy.MatchString(ts.ReadFile("stdout")+ts.ReadFile("stderr")) && !slices.Contains(args, "run") {
		ts.Fatalf("%v names the private copy of a shared state", args[1:])
	}
}

var stateCopy = regexp.MustCompile(`cotalctl-state-[A-Z2-7]{26}`)
