package wire

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/textfmt"
)

// Fault is one problem in an artifact, with its JSON path and position.
type Fault struct {
	Path      string // "grants[0].commands[1].authz"; "" is the document
	Line, Col int    // counted from 1; 0 if the artifact was not read from text
	What      string
	Got       string // the value found, or ""
	Want      string // the value required, or ""
	Hint      string // what to do next, or ""
}

// Message returns the fault without its position: "path: what (found X); it must be Y".
func (f Fault) Message() string {
	var b strings.Builder
	if f.Path != "" {
		b.WriteString(f.Path + ": ")
	}
	b.WriteString(f.What)
	if f.Got != "" {
		b.WriteString(" (found " + f.Got + ")")
	}
	if f.Want != "" {
		b.WriteString("; it must be " + f.Want)
	}
	return b.String()
}

// Error is "line:col: path: what (found X); it must be Y".
func (f Fault) Error() string { return fmt.Sprintf("%d:%d: %s", f.Line, f.Col, f.Message()) }

// Faults are all problems of one artifact, sorted by position.
type Faults []Fault

// Error is one line per fault.
func (fs Faults) Error() string {
	lines := make([]string, len(fs))
	for i, f := range fs {
		lines[i] = f.Error()
	}
	return strings.Join(lines, "\n")
}

// maxFaults bounds the faults of one artifact, so that hostile input cannot flood the output.
const maxFaults = 100

// err sorts the faults and returns them as an error, or nil where there are none.
func (fs Faults) err() error {
	if len(fs) == 0 {
		return nil
	}
	slices.SortStableFunc(fs, func(a, b Fault) int {
		return cmp.Or(cmp.Compare(a.Line, b.Line), cmp.Compare(a.Col, b.Col), cmp.Compare(a.Path, b.Path))
	})
	return fs[:min(len(fs), maxFaults)]
}

// short cuts a text for a message.
func short(s string) string { return textfmt.Cut(s, 80) }

func quoted(s string) string { return fmt.Sprintf("%q", short(s)) }
