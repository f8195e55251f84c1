package randid

import (
	"testing"

	"github.com/cotalctl/cotalctl/internal/base/textfmt"
)

func TestAnIDIsPrintedAsItIs(t *testing.T) {
	if likeSeed := "SU" + New()[2:]; textfmt.Clean(likeSeed) == likeSeed {
		t.Errorf("%s is printed, want it redacted", likeSeed)
	}
	for range 10_000 {
		if id := New(); textfmt.Clean(id) != id {
			t.Fatalf("%s is printed as %s", id, textfmt.Clean(id))
		}
	}
}
