package app

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

func TestPipeOf(t *testing.T) {
	r, w, err := os.Pipe()
	must.OK(err)
	defer w.Close()
	pipe := PipeOf(&Output{To: w})
	want := func(what string, unread int, gone bool) {
		t.Helper()
		if n, left := pipe(); n != unread || left != gone {
			t.Errorf("%s: got %d unread and gone %v, want %d and %v", what, n, left, unread, gone)
		}
	}
	want("a new pipe", 0, false)
	must.Get(w.WriteString("12345"))
	want("after a write", 5, false)
	must.Get(r.Read(make([]byte, 2)))
	want("after a read", 3, false)
	r.Close()
	want("without a reader", 3, true)
	if NeverWaits(w) {
		t.Error("a pipe waits for its reader")
	}
}

func TestNeverWaits(t *testing.T) {
	for _, path := range []string{filepath.Join(t.TempDir(), "file"), os.DevNull} {
		f := must.Get(os.Create(path))
		if !NeverWaits(&Output{To: f}) || PipeOf(f) != nil {
			t.Errorf("%s counts as a pipe", path)
		}
		f.Close()
	}
	if w := new(strings.Builder); NeverWaits(w) || PipeOf(w) != nil {
		t.Error("nothing is known about a writer that is no file")
	}
}
