package textfmt

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestField(t *testing.T) {
	for _, tt := range []struct{ name, text, want string }{
		{"empty", "", ""},
		{"fits exactly", "12345 78901", "do       12345 78901\n"},
		{"one too many", "12345 789012", "do       12345\n         789012\n"},
		{"wide letters", "日本語 日本語", "do       日本語\n         日本語\n"},
		{"long subject", "a.very.long.subject", "do       a.very.long.subject\n"},
		{"for pasting", "  publish: [a, b, c]", "do         publish: [a, b, c]\n"},
		{"control characters", "a\x1b[2J\u202e\n", `do       a\x1b[2J\u202e\n` + "\n"},
		{"seed", " SU" + strings.Repeat("A", 56), "do        [key material]\n"},
	} {
		var got strings.Builder
		Screen{Writer: &got, Width: 20}.Field("do", tt.text)
		if diff := cmp.Diff(tt.want, got.String()); diff != "" {
			t.Errorf("%s: %s", tt.name, diff)
		}
	}
}
