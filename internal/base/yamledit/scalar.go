package yamledit

import (
	"slices"
	"strconv"
	"strings"
)

// The characters with which a text needs no quotes.
const (
	plainFirst = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ$_"
	plainRest  = plainFirst + "0123456789-.*>"
)

// IsKeyword reports whether some version of YAML reads a word as a boolean or as null.
func IsKeyword(text string) bool {
	return slices.Contains([]string{"true", "false", "null", "yes", "no", "on", "off"}, strings.ToLower(text))
}

// Scalar writes a text so that YAML reads it as that text, in block and in flow style.
func Scalar(text string) string {
	if strings.IndexAny(text, plainFirst) == 0 && strings.Trim(text, plainRest) == "" && !IsKeyword(text) {
		return text
	}
	if quoted := strconv.Quote(text); !strings.Contains(text, `"`) || strings.ReplaceAll(quoted, `\"`, `"`) != `"`+text+`"` {
		return quoted
	}
	return "'" + strings.ReplaceAll(text, "'", "''") + "'"
}
