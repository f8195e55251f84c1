//go:build unix

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
)

// asuser UID args: run cotalctl as another user.
func asUser(args []string) int {
	uid, err := strconv.Atoi(args[0])
	if err == nil {
		err = reachable()
	}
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
	return run(args[1:], os.Stdin, os.Stdout, os.Stderr)
}

// reachable lets other users enter the test's private directories.
func reachable() error {
	dir, err := os.Getwd()
	for ; err == nil && dir != filepath.Clean(os.TempDir()) && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		info, statErr := os.Stat(dir)
		if statErr != nil {
			return statErr
		}
		if info.Mode().Perm()&0o001 == 0 {
			err = os.Chmod(dir, info.Mode().Perm()|0o011)
		}
	}
	return err
}
