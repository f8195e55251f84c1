package rig

import (
	"errors"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
)

// ScriptsDir is the folder of the test scripts.
var ScriptsDir = Repo("testdata/script")

// ScriptParams returns the commands and the environment of the scripts in dir. The condition [long] holds with the build tag long.
func ScriptParams(t *testing.T, dir string) testscript.Params {
	if repoDir == "" {
		t.Fatal("the test must run in the folder of its package")
	}
	binaries.Uncached() // the commands read files below $REPO
	return testscript.Params{
		Dir:                 dir,
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"exits": Exits, "lacks": lacks, "onlynone": onlyNone, "sameas": sameAs, "truncate": truncate, "edit": Edit, "encode": encode,
			"nscstore": nscStore, "certificate": certificate, "identities": identities, "refmesh": referenceMesh,
			"hasmode": hasMode, "dayafter": dayAfter, "expires": expires,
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
			env.Setenv("REPO", repoDir)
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
func Exits(ts *testscript.TestScript, neg bool, args []string) {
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
