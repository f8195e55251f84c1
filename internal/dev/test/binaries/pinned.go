package binaries

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"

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
		return kept(pkg, fmt.Sprintf("%.6x", sha256.Sum256([]byte(versions))), goCommand("install", "-C", folder, pkg))
	})
}

// Release returns the path of a released program, built with its own dependencies and the Go release that it asks for.
func Release(pkg, version string) (string, error) {
	install := goCommand("install", pkg+"@v"+version)
	install.Env = append(install.Env, "GOTOOLCHAIN=auto")
	return kept(pkg, version, install)
}

// kept returns a program from the user's cache folder, which all clones share. It runs the go install command if the program is missing.
func kept(pkg, version string, install *exec.Cmd) (string, error) {
	if errCache != nil {
		return "", errCache
	}
	unversioned, _, _ := module.SplitPathVersion(pkg)
	name := executable(path.Base(unversioned))
	dir := filepath.Join(userCache, "cotalctl-tests", name+"-"+version+"-"+runtime.Version()+"-"+runtime.GOARCH)
	program := filepath.Join(dir, name)
	return program, locked(dir, func() error {
		if _, err := os.Stat(program); err == nil {
			return nil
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
