//go:build !unix

package root

// limited is a stub: its scripts need the file size limit of unix.
func limited([]string) int { return 125 }

// killable is a stub: the kill tests need unix.
func killable() (int, bool) { return 0, false }

// asUser is a stub: its scripts need setuid.
func asUser([]string) int { return 125 }
