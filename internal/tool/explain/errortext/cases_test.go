package errortext

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"

	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/tool/explain/decision"
)

// recorded is an error that a real client or server printed.
type recorded struct {
	ID, Pasted, Tried string
	Decision          decision.Verdict
	Also              []string // other causes that gave the same text
	Terms             []string // must appear in the answer after its first line; "a|b" means either
}

// body is the text of an answer without its first line, which repeats the question.
func body(a Answer) string {
	var b strings.Builder
	a.Write(textfmt.Screen{Writer: &b})
	_, text, _ := strings.Cut(b.String(), "\n")
	return text
}

func (c recorded) check(t *testing.T) {
	answers := must.Get(Explain(strings.NewReader(c.Pasted), c.Tried))
	a, text := answers[0], body(answers[0])
	t.Logf("%d answers; %s %s\n%s", len(answers), a.Op, a.Subject, text)
	if a.Verdict != c.Decision || len(a.Also) < len(c.Also) || a.Partial != nil {
		t.Errorf("got %q, want a whole answer %q with the other causes %q", a.Verdict, c.Decision, c.Also)
	}
	for _, term := range c.Terms {
		// Subjects and names must match exactly; a plain word may begin a sentence.
		if words := strings.Split(term, "|"); !containsAny(text, words...) && !containsAny(strings.ToLower(text), words...) {
			t.Errorf("the answer lacks %q", term)
		}
	}
}

func TestRecordedErrors(t *testing.T) {
	files, _ := filepath.Glob("testdata/*.yaml")
	if len(files) == 0 {
		t.Fatal("no cases")
	}
	for _, file := range files {
		var cases []recorded
		must.OK(yaml.Unmarshal(must.Get(os.ReadFile(file)), &cases))
		for _, c := range cases {
			t.Run(c.ID, c.check)
		}
	}
}
