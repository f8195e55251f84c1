//go:build integration && clients && linux

package team_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// scratchVariable names the folder with the built programs. It is set in the process that has the network namespace.
const scratchVariable = "TEAM_SCRATCH"

func scratch(name string) string {
	binaries.Uncached() // the programs were built before the first test
	return filepath.Join(os.Getenv(scratchVariable), name)
}

func TestMain(m *testing.M) {
	if os.Getenv(scratchVariable) == "" {
		os.Exit(isolated())
	}
	raiseLoopback()
	code := m.Run()
	stopParts()
	os.Exit(code)
}

// isolated builds the programs, and runs the tests again in a new network namespace.
func isolated() int {
	dir := must.Get(os.MkdirTemp("", "team"))
	defer os.RemoveAll(dir)
	must.OK(os.Mkdir(filepath.Join(dir, "bin"), 0o700))
	for _, program := range []string{must.Get(binaries.Cotalctl()), must.Get(binaries.Server())} {
		must.OK(os.Symlink(program, filepath.Join(dir, "bin", filepath.Base(program))))
	}
	run := func(attr *syscall.SysProcAttr) error {
		cmd := exec.Command(os.Args[0], os.Args[1:]...)
		cmd.Env, cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = append(os.Environ(), scratchVariable+"="+dir), os.Stdout, os.Stderr, attr
		return cmd.Run()
	}
	attr := &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	if os.Geteuid() != 0 {
		attr.Cloneflags |= syscall.CLONE_NEWUSER
		attr.UidMappings, attr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Geteuid(), Size: 1}}, []syscall.SysProcIDMap{{HostID: os.Getegid(), Size: 1}}
	}
	err := run(attr)
	if errors.Is(err, syscall.EPERM) {
		fmt.Println("this system allows no network namespace, so the tests use its own loopback")
		err = run(nil)
	}
	if err != nil {
		fmt.Println(err)
		return 1
	}
	return 0
}

func raiseLoopback() {
	socket := must.Get(unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0))
	defer unix.Close(socket)
	lo := must.Get(unix.NewIfreq("lo"))
	must.OK(unix.IoctlIfreq(socket, unix.SIOCGIFFLAGS, lo))
	if lo.Uint16()&unix.IFF_UP == 0 {
		lo.SetUint16(lo.Uint16() | unix.IFF_UP)
		must.OK(unix.IoctlIfreq(socket, unix.SIOCSIFFLAGS, lo))
	}
}
