// Package lategc delays the first garbage collection until the heap has 16 MB. Most commands end before that, and would otherwise spend
// a quarter of their time collecting. After the first collection the usual pace applies. Setting GOGC overrides this.
//
// It is a package with an init because main would be too late: the libraries' own initialization already triggers two collections.
package lategc

import (
	"os"
	"runtime"
	"runtime/debug"
)

// Percentages as in GOGC.
const (
	atStart = 400
	relaxed = 300
)

func init() {
	if os.Getenv("GOGC") != "" {
		return
	}
	usual := debug.SetGCPercent(atStart)
	runtime.AddCleanup(new([64]byte), func(percent int) {
		if debug.SetGCPercent(percent) == relaxed {
			Relax()
		}
	}, usual)
}

// Relax collects less often from now on. It is for a short command that keeps little and makes much garbage.
func Relax() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(relaxed)
	}
}
