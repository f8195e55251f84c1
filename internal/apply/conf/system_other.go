//go:build !linux

package conf

// copyAttributes does nothing: extended attributes are kept only on Linux.
func copyAttributes(_, _ string) error { return nil }

// signalReload sends no signal, since without /proc the process cannot be identified.
func signalReload(int, string) bool { return false }
