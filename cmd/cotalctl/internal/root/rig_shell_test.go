package root_test

import (
	"go/doc/comment"
	"strings"
)

// exampleCommands returns the indented blocks of a help text that contain commands.
func exampleCommands(detail string) []string {
	var out []string
	for _, block := range new(comment.Parser).Parse(detail).Content {
		if code, ok := block.(*comment.Code); ok && strings.Contains(code.Text, "cotalctl ") {
			out = append(out, code.Text)
		}
	}
	return out
}
