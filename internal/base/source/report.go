package source

import (
	"errors"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/problem"
)

// Error is one thing that is wrong in a file: "file:line:col: row ID: what, got X, want Y".
type Error = problem.Problem

// Errors are the errors of a whole load, sorted by position and without repeats once returned by [Report.Err].
type Errors = problem.Problems

// maxErrors bounds what one load collects, so that hostile input cannot fill memory with messages.
const maxErrors = 2000

// Report collects the errors of one load. The zero value is ready; it is not safe for concurrent use.
type Report struct {
	errs Errors
}

// Add records one error.
func (r *Report) Add(e Error) {
	switch {
	case len(r.errs) < maxErrors:
		r.errs = append(r.errs, &e)
	case len(r.errs) == maxErrors:
		r.errs = append(r.errs, &Error{Pos: e.Pos, What: "too many errors; the rest are not shown"})
	}
}

// AddErr records an error from another reader. A [problem.Problem] keeps its position.
func (r *Report) AddErr(err error) {
	var p *problem.Problem
	if !errors.As(err, &p) {
		p = &Error{What: err.Error()}
	}
	r.Add(*p)
}

// Err returns all errors sorted by position as [Errors], or nil.
func (r *Report) Err() error { return r.errs.Err() }

// screenful is the number of errors that a person can read at a glance.
const screenful = 10

// CausesFirst orders a long list of errors for printing. A misspelt key drops everything that is declared below it, and each use of those
// names is another error. So unknown keys come first, and names that are not declared last. A short list keeps its order.
func CausesFirst(errs Errors) Errors {
	if len(errs) <= screenful {
		return errs
	}
	rank := func(e *Error) int {
		switch e.Kind {
		case problem.UnknownKey:
			return 0
		case problem.Undeclared:
			return 2
		}
		return 1
	}
	return slices.SortedStableFunc(slices.Values(errs), func(a, b *Error) int { return rank(a) - rank(b) })
}
