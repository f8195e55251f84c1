package checks

import (
	"testing"

	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// TestReleasedTexts covers the errors that the recorded findings of package audit do not contain.
func TestReleasedTexts(t *testing.T) {
	strict := func(s string) string {
		_, err := subject.ParseStrict(s)
		return "x: " + err.Error()
	}
	for _, tt := range [][2]string{
		{strict(""), "x: empty subject, want at least one token"},
		{strict("a\xff"), `x: subject "a\xff": got invalid UTF-8, want text`},
		{strict("a\x00"), `x: subject "a\x00": got character U+0000, want no space and no control character`},
		{strict("a*"), `x: subject "a*": got a wildcard inside token "a*", want it to be the whole token (the broker reads it as a literal character)`},
		{`parameter p has the value "a", which is not one of its values; use one of b`, `parameter p: is not one of its values, got "a", want one of b`},
		{`parameter p is true, but q is absent (found nothing, expected a value)`, `parameter p: is true, but q is absent, got nothing, want a value`},
		{`queue is not one literal token; the value is "*"; use a token`, `queue is not one literal token, got "*", want a token`},
		{"the credential has more than 9 grants", "the credential grew too large, got more than 9 grants, want less"},
	} {
		if got := released(tt[0]); got != tt[1] {
			t.Errorf("%s: got %s, want %s", tt[0], got, tt[1])
		}
	}
}
