//go:build integration && unix

package root_test

import (
	"fmt"
	"os"
	"strconv"
	"syscall"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
)

func init() { rig.Programs["asuser"] = func() { os.Exit(asUser(os.Args[1:])) } }

// asuser UID args: run cotalctl as another user. The script must have called publicdir.
func asUser(args []string) int {
	uid, err := strconv.Atoi(args[0])
	if err == nil {
		err = syscall.Setgroups(nil)
	}
	if err == nil {
		err = syscall.Setgid(uid)
	}
	if err == nil {
		err = syscall.Setuid(uid)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "asuser:", err)
		return 125
	}
	return root.Run(args[1:], os.Stdin, os.Stdout, os.Stderr)
}
