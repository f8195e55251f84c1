package main

import (
	"bytes"
	"strings"
	"testing"
)

func TestMeasureMany(t *testing.T) {
	if testing.Short() {
		t.Skip("it builds two programs")
	}
	c := testCase(t)
	c.many = manyCase{Spaces: 3, Rounds: 1}
	f, err := measureMany(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range []sample{f.ours, f.stock, f.provision, f.provisionOne, f.mint, f.mintOne} {
		checkSample(t, s)
	}
	var b bytes.Buffer
	figures{many: f}.manyTable(&b)
	if got := b.String(); !strings.Contains(got, "contains 3 spaces.") || strings.Contains(got, "NaN") {
		t.Errorf("got %s", got)
	}
}
