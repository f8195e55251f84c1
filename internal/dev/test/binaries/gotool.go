// Package binaries builds the programs that tests run. No other test code starts the go command, because Go's test cache does not see what
// a child process reads, and would report a pass for a program that has changed.
//
// own.go builds programs from this repository, and pinned.go those of other modules.
package binaries

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gofrs/flock"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// These are read at the start, because a test may change its folder and its environment.
var (
	packageDir          = must.Get(os.Getwd())
	environ             = os.Environ()
	userCache, errCache = os.UserCacheDir()

	// .ci/newest sets these.
	givenFlags    = os.Getenv("GOFLAGS")
	givenBin      = os.Getenv("TEST_BIN")
	givenCotalctl = os.Getenv("TEST_COTALCTL")
)

// Go returns a go command that runs in the folder of the test's package. It calls [Uncached].
func Go(args ...string) *exec.Cmd {
	Uncached()
	return goCommand(args...)
}

func goCommand(args ...string) *exec.Cmd {
	cmd := exec.Command("go", args...)
	cmd.Dir, cmd.Env = packageDir, slices.Clone(environ)
	if givenFlags != "" && inOtherModule(args) {
		cmd.Env = append(cmd.Env, "GOFLAGS="+givenFlags+" -modfile=") // that of .ci/newest only fits this module
	}
	return cmd
}

// inOtherModule reports whether a go command is about a released module, or runs in the folder of interop.
func inOtherModule(args []string) bool {
	return slices.ContainsFunc(args, func(arg string) bool {
		return strings.Contains(arg, "@v") || slices.Contains(strings.Split(filepath.ToSlash(arg), "/"), "interop")
	})
}

func output(cmd *exec.Cmd) (string, error) {
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", cmd, err, &stderr)
	}
	return strings.TrimSpace(string(out)), nil
}

// Uncached keeps go test from caching the result of this run. Call it from a test, not from TestMain, if a child process reads files of the
// repository.
//
// Go caches no result of a test that opened a file of its module which was modified in the last seconds, or later.
func Uncached() {
	must.Get(os.ReadFile(must.Get(futureFile())))
}

var futureFile = sync.OnceValues(func() (string, error) {
	gomod, err := output(goCommand("env", "GOMOD"))
	if err != nil {
		return "", err
	}
	path := filepath.Join(filepath.Dir(gomod), "bin", ".uncached")
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return "", err
	}
	file, err := os.OpenFile(path, os.O_CREATE, 0o644)
	if err != nil {
		return "", err
	}
	return path, errors.Join(file.Close(), os.Chtimes(path, time.Time{}, time.Now().AddDate(1, 0, 0)))
})

// builds has a function for each program, which builds it once in this process.
var builds sync.Map

func once(key string, build func() (string, error)) (string, error) {
	first, _ := builds.LoadOrStore(key, sync.OnceValues(build))
	return first.(func() (string, error))()
}

// locked creates a folder, and calls build while no other process builds there.
func locked(dir string, build func() error) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	lock := flock.New(filepath.Join(dir, ".lock"))
	if err := lock.Lock(); err != nil {
		return err
	}
	defer lock.Close()
	return build()
}
