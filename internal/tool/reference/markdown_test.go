package reference

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// A contract's text cannot end a cell, line or code span, and headings have blank lines around them.
func TestDocument(t *testing.T) {
	t.Parallel()
	var d document
	d.heading(1, "Title")
	d.table([]string{"name", "text"}, [][]string{{code("a|b\n`c`"), escape("two\nlines of [text] with <b> and *")}, {"", link("Profile", "")}})
	d.heading(2, "Empty")
	d.table([]string{"name"}, nil)
	want := "# Title\n\n| name | text |\n|---|---|\n| `a\\|b 'c'` | two lines of \\[text] with &lt;b> and \\* |\n| | |\n\n## Empty\n\nNone.\n"
	if diff := cmp.Diff(want, d.String()); diff != "" {
		t.Errorf("document (-want +got):\n%s", diff)
	}
}

func TestDuration(t *testing.T) {
	t.Parallel()
	for d, want := range map[time.Duration]string{0: "0s", 48 * time.Hour: "2d", 36 * time.Hour: "36h", 90 * time.Minute: "90m", 1500 * time.Millisecond: "1.5s"} {
		if got := duration(d); got != want {
			t.Errorf("%v: got %s, want %s", d, got, want)
		}
	}
}
