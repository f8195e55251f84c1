package aep_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/wire/aep"
)

// drain returns what a Reader gives until the end of its input.
func drain(r *aep.Reader) (got []string) {
	for {
		e, err := r.Next()
		if err == nil {
			got = append(got, fmt.Sprintf("line %d: %s", r.Line(), e.Type))
		} else if _, ok := errors.AsType[*aep.LineError](err); ok {
			got = append(got, err.Error())
		} else {
			return append(got, err.Error())
		}
	}
}

func TestReader(t *testing.T) {
	a, b := line("run.a", ""), line("run.b", "")
	input := "\uFEFF" + a + "\r\n\n" + `{"aep":"1.0"}` + "\n" + `{"aep":"2.0"}` + "\nnoise\n" + strings.Repeat("x", 200_000) + "\n" +
		line("run.ab", "") + "\n" + b
	r := aep.NewReader(strings.NewReader(input))
	r.MaxLine = len(a)
	long := fmt.Sprintf("the line is too long: the limit is %d bytes", len(a))
	want := []string{"line 1: run.a", `line 3: attribute "aep" has the unsupported version "1.0": only 0.1 is supported`,
		"line 5: not a JSON object", "line 6: " + long, "line 7: " + long, "line 8: run.b", "EOF"}
	if diff := cmp.Diff(want, drain(r)); diff != "" || r.Skipped != 2 || r.Offset() != int64(len(input)) {
		t.Error(diff, r.Skipped, r.Offset())
	}
	if got := drain(aep.NewReader(iotest.ErrReader(io.ErrClosedPipe))); !cmp.Equal(got, []string{io.ErrClosedPipe.Error()}) {
		t.Errorf("an error of the input became %q", got)
	}
}

func TestReaderFollowsAGrowingFile(t *testing.T) {
	a, b := line("run.a", "")+"\n", line("run.b", `,"run":"é","n":true`)
	for cut := 1; cut < len(b); cut++ {
		file := bytes.NewBufferString(a + b[:cut])
		r := aep.NewReader(file)
		got, offset := drain(r), r.Offset()
		file.WriteString(b[cut:])
		got = append(got, drain(r)...)
		file.WriteString("\n" + a)
		want := []string{"line 1: run.a", "line 2: " + aep.ErrTorn.Error(), "EOF", "line 2: run.b", "EOF", "line 3: run.a", "EOF"}
		if diff := cmp.Diff(want, append(got, drain(r)...)); diff != "" || offset != int64(len(a)) {
			t.Fatalf("cut at %d, offset %d: %s", cut, offset, diff)
		}
	}
}

type writes []string

func (w *writes) Write(p []byte) (int, error) {
	*w = append(*w, string(p))
	return len(p), nil
}

func TestWriterWritesALineAtOnce(t *testing.T) {
	var got writes
	w, text := aep.NewWriter(&got), line("run.a", "")
	if w.Write(&aep.Event{}) == nil || w.Write(parse(t, text)) != nil || !cmp.Equal(got, writes{text + "\n"}) {
		t.Errorf("got %q", got)
	}
}
