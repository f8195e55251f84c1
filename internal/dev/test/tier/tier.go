// Package tier tells a test how much to do. Which tests run at all is decided by the build tag of their file.
package tier

import (
	"runtime/debug"
	"slices"
	"strings"
)

// Long holds with the build tag long. A test then tries every kill point and runs its long differential runs; otherwise it tries a sample.
// As a constant of a tagged file, it would make lint compile each package that reads it once more.
var Long = hasTag("long")

func hasTag(tag string) bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.ContainsFunc(info.Settings, func(s debug.BuildSetting) bool {
		return s.Key == "-tags" && slices.Contains(strings.Split(s.Value, ","), tag)
	})
}
