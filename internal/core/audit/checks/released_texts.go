package checks

import (
	"regexp"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
)

// releasedTexts maps errors of the packages compile and subject, which A012 and A013 quote, to the texts that identify them in released
// baselines and SARIF fingerprints.
var releasedTexts = []struct {
	text func() *regexp.Regexp
	was  string
}{
	{lazy.Regexp(`(parameter \S+) has the value (".*"(?:… \(\d+ bytes\))?), which (.*?); use `), "$1: $3, got $2, want "},
	{lazy.Regexp(`(parameter \S+) (is true, but .*?) \(found (.*), expected (.*)\)$`), "$1: $2, got $3, want $4"},
	{lazy.Regexp(`(parameter \S+ does not fit its grammar); use `), "$1, want "},
	{lazy.Regexp(`; the (?:entry|value) is (".*); use `), ", got $1, want "},
	{lazy.Regexp(`the credential has (more than \d+ grants)$`), "the credential grew too large, got $1, want less"},
	{lazy.Regexp(`" has (\d+ words), but must be `), `": got $1, want `},
	{lazy.Regexp(`: the subject is empty`), ": empty subject, want at least one token"},
	{lazy.Regexp(`(": token \d+ is empty); remove the `), "$1, want no "},
	{lazy.Regexp(`" has ">" as (token \d+), but it may only be the last token`), `": got ">" in $1, want it in the last place only`},
	{lazy.Regexp(`(": token \d+) contains white space`), "$1 holds white space, want none"},
	{lazy.Regexp(`" is not valid UTF-8`), `": got invalid UTF-8, want text`},
	{lazy.Regexp(`" contains the space or control (character U\+\w+)`), `": got $1, want no space and no control character`},
	{lazy.Regexp(`" has (a wildcard inside token ".*?"), where (the .* character)`), `": got $1, want it to be the whole token ($2)`},
}

// releasedExport does the same for the messages of A034, which A066 quotes.
var releasedExport = strings.NewReplacer("receives the replies between servers", "hears what servers answer each other",
	"receives the traffic between the servers", "hears the servers", "receives ", "hears ", "can publish in the raft", "can speak in the raft")

// released returns the [Hit.Was] for a message that quotes one of the errors in releasedTexts.
func released(says string) string {
	for _, r := range releasedTexts {
		says = r.text().ReplaceAllString(says, r.was)
	}
	return says
}
