package guarantee

import (
	"fmt"
	"regexp"
	"sync/atomic"
	"testing"
)

// T is a test that tells a broken guarantee from a broken test. Only what it reports with [T.Violated] can be a known gap. Errorf and Fatalf
// are for the setup and the positive control, and always fail.
type T struct {
	*testing.T
	gap  *regexp.Regexp
	seen atomic.Bool
}

// KnownGap returns a test that must report a violation which matches the regular expression. Any other violation fails as usual. So does a
// test without one, so that whoever closes a gap also removes it from the page.
func KnownGap(t *testing.T, pattern string) *T {
	judged := &T{T: t, gap: regexp.MustCompile(pattern)}
	t.Cleanup(func() {
		if !judged.seen.Load() && !t.Failed() && !t.Skipped() {
			t.Errorf("the known gap %q did not show: if it is closed, remove it from this test and from %s", pattern, page)
		}
	})
	return judged
}

// Violated reports that the product has broken the guarantee. The test goes on.
func (t *T) Violated(format string, args ...any) {
	t.Helper()
	text := fmt.Sprintf(format, args...)
	if t.gap == nil || !t.gap.MatchString(text) {
		t.Error(text)
		return
	}
	t.seen.Store(true)
	t.Log("known gap: " + text)
}
