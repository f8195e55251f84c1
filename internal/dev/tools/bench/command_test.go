package main

import "testing"

func TestMeasureCommand(t *testing.T) {
	if testing.Short() {
		t.Skip("it builds cotalctl")
	}
	c := testCase(t)
	c.commands = 3
	f, err := measureCommand(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range []sample{f.version, f.mint} {
		checkSample(t, s)
		if s.ops != c.commands {
			t.Errorf("%s, got %d processes, want %d", s.name, s.ops, c.commands)
		}
	}
	if f.mint.median() <= f.version.median() {
		t.Errorf("a mint took %s, version %s, want more for the mint", f.mint.median(), f.version.median())
	}
}
