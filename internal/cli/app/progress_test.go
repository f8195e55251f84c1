package app

import (
	"bytes"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
)

func TestProgressLine(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	p := &ProgressLine{Out: &out, Columns: 30}
	p.End() // nothing to remove
	p.Tell(1, 3, "VARZ")
	p.Tell(1, 3, "VARZ")
	p.Tell(2, 0, "JSZ of \x1b[2Jn1 "+strings.Repeat("x", 100))
	p.End()
	p.End()
	want := "\rcotalctl: 1 of 3: VARZ\x1b[K" + "\rcotalctl: 2: JSZ of ?[2Jn1 xx\x1b[K" + "\r\x1b[K"
	if diff := gocmp.Diff(want, out.String()); diff != "" {
		t.Error(diff)
	}
	out.Reset()
	pipe := ProgressOf(&out, func(string) string { return "xterm" })
	pipe.Tell(1, 3, "VARZ")
	pipe.End()
	if out.Len() > 0 {
		t.Errorf("in a pipe: %q", out.String())
	}
}

func TestTerminalSize(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		env           map[string]string
		columns, rows int
	}{
		{map[string]string{}, 80, 24},
		{map[string]string{"COLUMNS": "132", "LINES": "50"}, 132, 50},
		{map[string]string{"COLUMNS": "-1", "LINES": "many"}, 80, 24},
	} {
		env := func(name string) string { return tt.env[name] }
		if columns, rows := TerminalSize(&bytes.Buffer{}, env); columns != tt.columns || rows != tt.rows {
			t.Errorf("%v: got %d × %d, want %d × %d", tt.env, columns, rows, tt.columns, tt.rows)
		}
	}
}
