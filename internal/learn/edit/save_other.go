//go:build !linux && !darwin

package edit

import "os"

func keepOwner(*os.File, os.FileInfo) error { return nil }

func lock(string) (unlock func()) { return func() {} }
