// Package lazy compiles regular expressions on first use. Compiling them in package initialization would slow every command's start.
package lazy

import (
	"regexp"
	"sync"
)

// Regexp returns a function that compiles expr on its first call. It panics then if expr is invalid.
func Regexp(expr string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expr) })
}
