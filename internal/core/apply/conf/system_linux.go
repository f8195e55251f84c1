package conf

import (
	"bytes"
	"debug/buildinfo"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// copyAttributes copies the access control list and the SELinux label. The server may depend on them to read the file.
func copyAttributes(from, to string) error {
	get := func(path, name string) []byte {
		value := make([]byte, 64<<10)
		n, _ := syscall.Getxattr(path, name, value) // an error usually means that the file has no such attribute
		return value[:max(0, n)]
	}
	for _, name := range []string{"system.posix_acl_access", "security.selinux"} {
		if value := get(from, name); !bytes.Equal(value, get(to, name)) {
			if err := syscall.Setxattr(to, name, value, 0); err != nil {
				return fmt.Errorf("keep %s: %w", name, err)
			}
		}
	}
	return nil
}

// signalServer reports whether the process is a nats-server on this configuration and was signaled. A pid file may be stale or
// come from a container, and SIGHUP ends most other programs.
func signalServer(pid int, config string, signal syscall.Signal) bool {
	process, err := os.FindProcess(pid) // keeps a handle, so the pid cannot be reused after the check
	if err != nil {
		return false
	}
	defer process.Release()
	dir := "/proc/" + strconv.Itoa(pid)
	args, _ := os.ReadFile(dir + "/cmdline")
	reads := slices.ContainsFunc(strings.Split(string(args), "\x00"), func(arg string) bool {
		if strings.HasPrefix(arg, "-") {
			_, arg, _ = strings.Cut(arg, "=")
		}
		if !filepath.IsAbs(arg) {
			arg = dir + "/cwd/" + arg
		}
		return sameFile(arg, config)
	})
	return reads && isServer(dir) && process.Signal(signal) == nil
}

// isServer reports whether the process of a folder in /proc runs the program nats-server, under whatever name. The name is enough, because
// the program of a process with capabilities cannot be read.
func isServer(dir string) bool {
	name, _ := os.ReadFile(dir + "/comm")
	if string(name) == "nats-server\n" {
		return true
	}
	program, err := buildinfo.ReadFile(dir + "/exe")
	return err == nil && strings.HasPrefix(program.Path, "github.com/nats-io/nats-server/")
}
