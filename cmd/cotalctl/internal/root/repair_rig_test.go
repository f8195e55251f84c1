//go:build integration && clients && unix

package root_test

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// printedPart returns the part of an output that a pattern matches.
func printedPart(s *rig.PlaneShell, output, pattern string) string {
	s.Helper()
	text := regexp.MustCompile("(?m)" + pattern).FindString(output)
	if text == "" {
		s.Fatalf("want %s in:\n%s", pattern, output)
	}
	return text
}

// follow runs the commands of a hint one after another, and returns the last output. The nats command gets -f, so that it asks nothing.
func follow(s *rig.PlaneShell, hint string) (output string) {
	s.Helper()
	for line := range strings.SplitSeq(hint, ", then ") {
		if words, stock := strings.CutPrefix(line, "nats "); stock {
			printedPart(s, words, ` --server \S*127\.0\.0\.1:`) // without it, the command would go to its default port
			line = fmt.Sprintf("env HOME=. XDG_CONFIG_HOME=. '%s' %s -f", natstest.Must(binaries.Nats())(s), words)
		}
		output = s.Run(line)
	}
	return output
}

// hintOf runs the doctor, and returns the hint of the first row with that beginning.
func hintOf(s *rig.PlaneShell, line string, code int, row string) string {
	s.Helper()
	return printedPart(s, printedPart(s, s.Ends(s.Start(line), code, ""), `^`+row+`.*\n.*`), `hint: .*`)
}

// followDoctor follows the repair in such a hint.
func followDoctor(s *rig.PlaneShell, line string, code int, row string) {
	s.Helper()
	follow(s, printedPart(s, hintOf(s, line, code, row), `cotalctl mint --repair [^;]*`))
}
