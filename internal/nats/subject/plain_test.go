package subject

import "testing"

// TestPlainIsParseStrict checks that the fast path agrees with parseStrict on every text of up to six special characters.
func TestPlainIsParseStrict(t *testing.T) {
	t.Parallel()
	const alphabet = "ab.*> \x7f"
	cases, accepted := 0, 0
	var walk func(s string)
	walk = func(s string) {
		_, err := parseStrict(s)
		cases++
		if got := plain(s); got != (err == nil) {
			t.Errorf("plain(%q): got %t, want %t (%v)", s, got, err == nil, err)
		} else if got {
			accepted++
		}
		for i := 0; len(s) < 6 && i < len(alphabet); i++ {
			walk(s + alphabet[i:i+1])
		}
	}
	walk("")
	if accepted == 0 || accepted == cases {
		t.Errorf("accepted %d of %d texts, want some of both", accepted, cases)
	}
}
