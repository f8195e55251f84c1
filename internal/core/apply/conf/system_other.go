//go:build !linux

package conf

import "syscall"

// copyAttributes does nothing: extended attributes are kept only on Linux.
func copyAttributes(_, _ string) error { return nil }

// signalServer sends no signal, since without /proc the process cannot be identified.
func signalServer(int, string, syscall.Signal) bool { return false }
