package conformance_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/dev/tools/conformance"
)

func TestExtractMarkdown(t *testing.T) {
	t.Parallel()
	const text = "## 2. Keys\n\nA key MUST be\nunique.\n\n3. A holder SHOULD\n   rotate it\n4. It MAY be long.\n\n" +
		"```\nMUST not count\n```\n| size | REQUIRED here |\n\n## 3. Locks\nA lock MUST hold.\n"
	for advice, want := range map[bool][]string{
		false: {"A key MUST be unique.", "REQUIRED here"},
		true:  {"A key MUST be unique.", "A holder SHOULD rotate it", "It MAY be long.", "REQUIRED here"},
	} {
		sections, err := (&conformance.Outline{Markdown: true, Advice: advice}).Extract(text, []string{"2"})
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, s := range sections[0].Sentences {
			got = append(got, s.Text)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("advice %t (-want +got):\n%s", advice, diff)
		}
	}
}

func TestExtractItems(t *testing.T) {
	t.Parallel()
	const text = "2. Keys\nA key MUST be unique.\n1. it signs. It MUST verify;\n• A. the clock\n• no letter\n3. Locks\n1. it locks\n"
	sections, err := (&conformance.Outline{Items: true}).Extract(text, []string{"2"})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, s := range sections[0].Sentences {
		got = append(got, s.ID, s.Must, s.Text)
	}
	if diff := cmp.Diff([]string{"2-001", "item 1", "it signs. It MUST verify;", "2-002", "item A", "the clock"}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
