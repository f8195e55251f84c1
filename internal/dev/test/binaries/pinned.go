package binaries

import (
	"crypto/sha256"
	"fmt"
	goversion "go/version"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"
)

// ServerPackage is the stock nats-server.
const ServerPackage = "github.com/nats-io/nats-server/v2"

// Server returns the path of the stock nats-server, at the version that the tests link. TEST_SERVER names another version, such as 2.15.4.
func Server() (string, error) {
	version := os.Getenv("TEST_SERVER") // read here, so that Go's test cache notices it
	if version != "" {
		return Release(ServerPackage, version)
	}
	return Pinned(".", ServerPackage)
}

// Nats returns the path of the stock nats command, at the version of the module interop. It calls [Uncached].
func Nats() (string, error) {
	Uncached()
	root, err := repository()
	if err != nil {
		return "", err
	}
	return Pinned(filepath.Join(root, "interop"), "github.com/nats-io/natscli/nats")
}

// Pinned returns the path of another module's program, at the versions that the go.mod of a folder selects. The folder is relative to the
// test's package.
func Pinned(folder, pkg string) (string, error) {
	return once(folder+" "+pkg, func() (string, error) {
		versions, err := output(goCommand("list", "-C", folder, "-deps", "-f", "{{with .Module}}{{.}}{{end}}", pkg))
		if err != nil {
			return "", err
		}
		return kept(pkg, fmt.Sprintf("%.6x-%s", sha256.Sum256([]byte(versions)), runtime.Version()), func() (*exec.Cmd, error) {
			return goCommand("install", "-C", folder, pkg), nil
		})
	})
}

// newerGo builds the releases that the tests' own Go is too old for. GOTOOLCHAIN=auto would download whichever patch is newest that day.
const newerGo = "go1.27.3"

// Release returns the path of a released program, built with its own dependencies. The package must be the root of its module.
// Tests share it whichever Go they run on, so that .ci/newest builds no release a second time.
func Release(pkg, version string) (string, error) {
	return kept(pkg, version, func() (*exec.Cmd, error) {
		needs, err := neededGo(pkg + "@v" + version)
		if err != nil {
			return nil, err
		}
		install := goCommand("install", pkg+"@v"+version)
		if goversion.Compare(needs, runtime.Version()) > 0 {
			install.Env = append(install.Env, "GOTOOLCHAIN="+newerGo)
		}
		return install, nil
	})
}

// neededGo returns the oldest Go that builds a module. It reads go.mod itself, because go list omits a version that is too new for it.
func neededGo(release string) (string, error) {
	file, err := output(goCommand("list", "-m", "-f", "{{.GoMod}}", release))
	if err != nil {
		return "", err
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	parsed, err := modfile.ParseLax(file, text, nil)
	if err != nil || parsed.Go == nil {
		return "", err
	}
	return "go" + parsed.Go.Version, nil
}

// kept returns a program from the user's cache folder, which all clones share. It runs the go install command if the program is missing.
func kept(pkg, version string, command func() (*exec.Cmd, error)) (string, error) {
	if errCache != nil {
		return "", errCache
	}
	unversioned, _, _ := module.SplitPathVersion(pkg)
	name := executable(path.Base(unversioned))
	dir := filepath.Join(userCache, "cotalctl-tests", name+"-"+version+"-"+runtime.GOARCH)
	program := filepath.Join(dir, name)
	return program, locked(dir, func() error {
		if _, err := os.Stat(program); err == nil {
			return nil
		}
		install, err := command()
		if err != nil {
			return err
		}
		staging := filepath.Join(dir, "new") // a killed build must not leave half a program
		defer os.RemoveAll(staging)
		install.Env = append(install.Env, "GOBIN="+staging)
		if _, err := output(install); err != nil {
			return err
		}
		return os.Rename(filepath.Join(staging, name), program)
	})
}
