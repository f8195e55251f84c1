package files

import (
	"fmt"
	"os"
)

// The modes of private folders and files.
const (
	DirMode  = 0o700
	FileMode = 0o600
)

// TmpPrefix and TmpSuffix give each file one fixed temporary name, so that the next run overwrites what a killed run left behind.
const TmpPrefix, TmpSuffix = ".", ".tmp"

// CheckPrivateFile is [CheckPrivate] for a path, which must be a regular file.
func CheckPrivateFile(path string) error {
	info, err := os.Lstat(path)
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file (its mode is %s)", path, info.Mode().Type())
	}
	return CheckPrivate(path, info)
}
