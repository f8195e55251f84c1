package main

import (
	"bytes"
	"strings"
	"testing"
)

func TestMeasureCallout(t *testing.T) {
	c, err := loadCase(caseFile)
	if err != nil {
		t.Fatal(err)
	}
	f, err := measureCallout(c, 8, 1, 2)
	if err != nil {
		t.Fatal(err)
	}
	if len(f.withRows) != 4 {
		t.Errorf("got %d measurements with rows, want 4", len(f.withRows))
	}
	var text bytes.Buffer
	f.table(&text)
	for _, want := range []string{"shop | 1 | ", c.contract.Name + " | 16 | ", "over 8 logins", " 0 goroutines, 0 subscriptions"} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("the report lacks %q:\n%s", want, &text)
		}
	}
}
