package client

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func parsed(text string) (got []string) {
	for m := range messages(strings.NewReader(text)) {
		got = append(got, map[bool]string{true: ":"}[m.comment]+string(m.text))
	}
	return got
}

func TestMessages(t *testing.T) {
	for text, want := range map[string][]string{
		"event: a.b\nid: s:0:1\ndata: {}\n\n":  {"{}"},
		"data:{\r\n: ping\r\ndata:  }\r\n\r\n": {":ping", "{\n }"},
		"retry: 5\n\n\n":                       nil,
		"data: {}\n":                           nil,
		": cursor 12\n\n: cursor 1":            {":cursor 12"},
	} {
		if diff := cmp.Diff(want, parsed(text)); diff != "" {
			t.Errorf("%q (-want +got):\n%s", text, diff)
		}
	}
}

// FuzzMessages checks that a truncated stream yields a prefix of the whole stream's messages.
func FuzzMessages(f *testing.F) {
	f.Add("data: {}\n\n: replay-exhausted s 0:12\n\n", uint(33))
	f.Fuzz(func(t *testing.T, text string, cut uint) {
		whole := parsed(text)
		for i, got := range parsed(text[:cut%uint(len(text)+1)]) {
			if exhausted(strings.TrimPrefix(got, ":")); got != whole[i] {
				t.Errorf("message %d: got %q, want %q", i, got, whole[i])
			}
		}
	})
}

func FuzzFileName(f *testing.F) {
	for _, text := range []string{"s_1", ".", "..", "../x", `a\b`, "-rf", "@agent", "a\x00", strings.Repeat("é", 200), strings.Repeat("x", 129)} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		name := fileName(text)
		if text != "" && (!filepath.IsLocal(name) || strings.ContainsAny(name, "/\\@\x00") || name[0] == '.' || len(name) > 128) {
			t.Errorf("%q has the name %q", text, name)
		}
		if name == fileName(text+"x") {
			t.Errorf("%q shares the name %q", text, name)
		}
	})
}
