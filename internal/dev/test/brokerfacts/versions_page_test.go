package brokerfacts_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
)

// TestPageHasTheTableOfVersions prints the new table if the page has another.
func TestPageHasTheTableOfVersions(t *testing.T) {
	t.Parallel()
	var want strings.Builder
	want.WriteString("\n| Behaviour | Releases | Hole |\n|---|---|---|\n")
	for _, fact := range serverfacts.All {
		var ranges []string
		for _, r := range fact.Releases {
			ranges = append(ranges, rangeText(r))
		}
		hole := " "
		if fact.Hole {
			hole = " yes "
		}
		fmt.Fprintf(&want, "| %s | %s |%s|\n", withCodeSpans(fact.Text), strings.Join(ranges, ", "), hole)
	}
	if !strings.Contains(page(t), want.String()+"\n") {
		t.Errorf("docs/broker-facts.md lacks this table:\n%s", &want)
	}
}

func rangeText(r serverfacts.Range) string {
	switch {
	case r.From == "":
		return "before " + r.Before
	case r.Before == "":
		return "from " + r.From
	}
	return "from " + r.From + " before " + r.Before
}

// withCodeSpans puts the words that are subjects, wildcards or settings in backticks.
func withCodeSpans(text string) string {
	words := strings.Fields(text)
	for i, word := range words {
		if strings.ContainsAny(word, "*>$_") {
			words[i] = "`" + word + "`"
		}
	}
	return strings.Join(words, " ")
}
