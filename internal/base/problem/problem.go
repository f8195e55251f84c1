// Package problem describes an error in a file that a user wrote: where it is, what is wrong, and what to do. It keeps secrets out of
// such messages.
package problem

import (
	"cmp"
	"errors"
	"slices"
	"strings"
)

// Problem is one error in a contract or in the input of a compile, with its position and a hint.
type Problem struct {
	Pos  Pos
	Row  string // row id, or ""
	What string
	Got  string // the value found, or ""
	Want string // the value required, or ""
	Hint string // what to do next, or ""

	// Callers that need to recognize a problem test the following fields, never the texts above.
	Kind  Kind   `json:"-"`
	About string `json:"-"` // the parameter (by its path), profile or test that has the problem; else ""
}

// Kind identifies the problems that some caller handles specially.
type Kind int

// The kinds. All other problems have the zero Kind.
const (
	Syntax       Kind = iota + 1 // the text is not YAML
	Tab                          // a tab where YAML wants spaces
	DuplicateKey                 // a key is given twice
	UnknownKey                   // a key that the format does not have
	Undeclared                   // a name is used, and not declared
	Missing                      // a required parameter has no value
	Needed                       // an optional parameter has no value, and a row needs it
	Grammar                      // a value does not fit its grammar
	Empty                        // a folder has no file to read
	Conflict                     // two lines describe one consumer differently
)

// Error renders "file:line:col: row ID: what, got X, want Y", leaving out the parts that are empty. The hint is not part of it.
func (p *Problem) Error() string {
	var b strings.Builder
	if p.Pos != (Pos{}) {
		b.WriteString(p.Pos.String())
		b.WriteString(": ")
	}
	if p.Row != "" {
		b.WriteString("row ")
		b.WriteString(p.Row)
		b.WriteString(": ")
	}
	b.WriteString(p.What)
	if p.Got != "" {
		b.WriteString(", got ")
		b.WriteString(p.Got)
	}
	if p.Want != "" {
		b.WriteString(", want ")
		b.WriteString(p.Want)
	}
	return Redact(b.String())
}

// Problems are several problems, reported together. Return them through [Problems.Err], so that an empty list becomes a nil error.
type Problems []*Problem

// Err sorts the problems by position, row and text, drops repeats, and returns them as an error, or nil where there are none.
func (ps Problems) Err() error {
	if len(ps) == 0 {
		return nil
	}
	sorted := slices.Clone(ps)
	slices.SortFunc(sorted, func(a, b *Problem) int {
		return cmp.Or(a.Pos.Compare(b.Pos), cmp.Compare(a.Row, b.Row), cmp.Compare(a.Error(), b.Error()))
	})
	return slices.CompactFunc(sorted, func(a, b *Problem) bool { return *a == *b })
}

// Error returns one line per problem.
func (ps Problems) Error() string {
	lines := make([]string, len(ps))
	for i, p := range ps {
		lines[i] = p.Error()
	}
	return strings.Join(lines, "\n")
}

// In returns the problems that err holds, one or several. It returns false for nil and for any other error.
func In(err error) (Problems, bool) {
	if several, ok := errors.AsType[Problems](err); ok {
		return several, true
	}
	if one, ok := errors.AsType[*Problem](err); ok {
		return Problems{one}, true
	}
	return nil, false
}

// From converts an error to a list of problems. An error that contains no Problem becomes a single problem without a position.
func From(err error) Problems {
	if probs, ok := In(err); ok || err == nil {
		return probs
	}
	return Problems{{What: err.Error()}}
}
