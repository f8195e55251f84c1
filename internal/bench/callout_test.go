package main

import (
	"bytes"
	"strings"
	"testing"
)

func TestMeasureCallout(t *testing.T) {
	f, err := measureCallout(8, 1, 2)
	if err != nil {
		t.Fatal(err)
	}
	var text bytes.Buffer
	f.table(&text)
	for _, want := range []string{"\n| 1 | ", "\n| 16 | ", "over 8 logins", " 0 goroutines, 0 subscriptions"} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("the report lacks %q:\n%s", want, &text)
		}
	}
}
