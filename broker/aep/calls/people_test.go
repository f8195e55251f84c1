package calls_test

import (
	"fmt"
	"testing"

	"github.com/cotalctl/cotalctl/broker/aep/calls"
)

func TestParsePeople(t *testing.T) {
	for text, want := range map[string]string{
		"# first\non-call slack https://h/secret\r\n\ndb-owner ntfy http://h/secret coder": "",
		"":                            "f must list 1 to 100 people, not 0",
		"https://h/secret":            "f:1: a line must be NAME KIND URL [PARTY…]",
		"a https://h/secret slack":    "f:1: the kind must be slack or ntfy",
		"a slack ftp://h/secret":      "f:1: the URL must begin with https:// or http://",
		"a slack https://h/%secret":   "f:1: the URL must begin with https:// or http://",
		"a slack https://h/ h/secret": "f:1: a name or a party must be 1 to 48 characters from a-z 0-9 _ -",
		"a ntfy http://h/secret\na ntfy http://h/secret": "f:2: an earlier line has this name",
	} {
		people, err := calls.ParsePeople("f", []byte(text))
		if got := fmt.Sprint(err); want == "" && (err != nil || fmt.Sprint(people) != "[on-call db-owner]") || want != "" && got != want {
			t.Errorf("%q: got %v and %v, want %q", text, people, err, want)
		}
	}
}
