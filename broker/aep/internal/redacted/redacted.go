// Package redacted tells which texts of an event may differ from their originals, and tells the originals apart.
package redacted

import (
	"encoding/json"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// traces matches a placeholder, a ~ that can stand for a home directory, and the replacement of invalid UTF-8.
var traces = lazy.Regexp(`\[REDACTED:|~($|\W)|\x{FFFD}`)

// Maybe reports whether different originals can be shown as this text.
func Maybe(text string) bool { return traces().MatchString(text) }

// Digest returns the value of a *_digest field for a text.
func Digest(text string) string {
	quoted, _ := json.Marshal(text) // cannot fail, and is valid UTF-8
	sum, _ := aep.Digest(quoted)
	return sum
}
