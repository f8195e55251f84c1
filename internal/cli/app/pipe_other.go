//go:build !linux

package app

import "os"

func watchPipe(*os.File) Pipe { return nil }
