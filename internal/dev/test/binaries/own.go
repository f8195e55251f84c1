package binaries

import (
	"cmp"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
)

// repository returns the folder of the clone.
var repository = sync.OnceValues(func() (string, error) {
	return output(goCommand("list", "-m", "-f", "{{.Dir}}", "github.com/cotalctl/cotalctl"))
})

// Cotalctl brings bin/cotalctl up to date, as make build does, and returns its path. TEST_COTALCTL names another program instead.
func Cotalctl() (string, error) {
	if givenCotalctl != "" {
		Uncached()
		return givenCotalctl, nil
	}
	return Build("cmd/cotalctl")
}

// Build is [Cotalctl] for the program in any folder of the repository, with more flags of go build. It calls [Uncached].
// TEST_BIN names a folder to use in place of bin.
func Build(folder string, flags ...string) (string, error) {
	Uncached()
	return once(folder, func() (string, error) {
		root, err := repository()
		if err != nil {
			return "", err
		}
		bin := cmp.Or(givenBin, filepath.Join(root, "bin"))
		program := filepath.Join(bin, executable(path.Base(folder)))
		return program, locked(bin, func() error {
			_, err := output(goCommand(slices.Concat([]string{"build", "-C", filepath.Join(root, folder), "-o", program}, flags)...))
			return err
		})
	})
}

func executable(name string) string {
	if runtime.GOOS == "windows" {
		return name + ".exe"
	}
	return name
}
