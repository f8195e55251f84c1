package batch

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestLines(t *testing.T) {
	for name, c := range map[string]struct {
		text string
		want []string
	}{
		"ends of lines": {"{}\r\n\r\n \t\n{}\r{}", []string{"1 {}", "4 {}", "5 {}"}},
		"joined files":  {"\uFEFF{}\n\uFEFF{}\n", []string{"1 {}", "2 {}"}},
		"UTF-16":        {"\xFE\xFF\x00{\x00}\x00\r\x00\n", []string{"1 {}"}},
		"no mark":       {"{\x00}\x00", []string{"f:1:2: line is not UTF-8"}},
		"Latin-1":       {"{\"\xE9\":1}\n{}", []string{"f:1:3: line is not UTF-8", "2 {}"}},
		"a list":        {" [{}]", []string{"f:1:2: line is not a JSON object"}},
		"two objects":   {`{"é":1}{}`, []string{"f:1:8: line is not JSON: invalid character '{' after top-level value"}},
		"too long":      {strings.Repeat("x", 2*MaxLine) + "\n{}", []string{"f:1:1: line has more than 65536 bytes", "2 {}"}},
	} {
		var got []string
		for l := range Lines("f", strings.NewReader(c.text)) {
			if l.Err != nil {
				got = append(got, l.Err.Error())
			} else {
				got = append(got, fmt.Sprintf("%d %s", l.Pos.Line, l.Text))
			}
		}
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func FuzzLines(f *testing.F) {
	f.Add([]byte("\xFF\xFE{\x00}\x00\n\x00"))
	f.Add([]byte("{\"a\":[1]}\r\n\v{"))
	f.Fuzz(func(t *testing.T, data []byte) {
		last := 0
		for l := range Lines("f", bytes.NewReader(data)) {
			if l.Err == nil && (!json.Valid(l.Text) || l.Pos.Line <= last) {
				t.Fatalf("line %d after %d: got %q without an error", l.Pos.Line, last, l.Text)
			}
			last = l.Pos.Line
		}
	})
}

func TestRoundsAreBoundedAndLoseNothing(t *testing.T) {
	text := strings.Repeat("{}\n", 2*roundLines+1)
	for name, rounds := range map[string][][]Line{
		"file":   slices.Collect(Rounds(Lines("f", strings.NewReader(text)))),
		"stream": slices.Collect(Stream(t.Context(), Lines("f", strings.NewReader(text)))),
	} {
		if n := len(slices.Concat(rounds...)); n != 2*roundLines+1 || slices.ContainsFunc(rounds, func(r []Line) bool { return len(r) > roundLines }) {
			t.Errorf("%s: got %d lines in %d rounds", name, n, len(rounds))
		}
	}
}

func TestReportKeepsTheOrder(t *testing.T) {
	var out strings.Builder
	r := &Report{Out: &out}
	r.Add(1, Result{Line: 7, Status: Refused})
	r.Add(0, Result{Line: 3, Status: Done})
	want := `{"schema":"cotalctl/batch/v1","line":3,"status":"done"}` + "\n" + `{"schema":"cotalctl/batch/v1","line":7,"status":"refused"}` + "\n"
	if diff := cmp.Diff(want, out.String()); diff != "" {
		t.Error(diff)
	}
}
