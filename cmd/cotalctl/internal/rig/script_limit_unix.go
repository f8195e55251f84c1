//go:build unix

package rig

import (
	"fmt"
	"os"
	"strconv"
	"syscall"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
)

func init() { Programs["limited"] = func() { os.Exit(limited(os.Args[1:])) } }

// limited BYTES args: run cotalctl with a file size limit, so that a write fails halfway, as on a full disk.
func limited(args []string) int {
	n, err := strconv.ParseUint(args[0], 10, 64)
	if err == nil {
		err = syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: n, Max: n})
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "limited:", err)
		return 125
	}
	return root.Run(args[1:], os.Stdin, os.Stdout, os.Stderr)
}
