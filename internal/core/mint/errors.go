package mint

import (
	"fmt"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/problem"
)

// SealedError is the error for minting a sealed profile, whose credentials must never leave process memory.
type SealedError struct {
	Profile string
	Reason  string // such as "trust sealed"
}

// Error is the one-line message.
func (e *SealedError) Error() string { return e.problem().Error() }

// Unwrap gives the message with its hint.
func (e *SealedError) Unwrap() error { return e.problem() }

func (e *SealedError) problem() *problem.Problem {
	return &problem.Problem{What: fmt.Sprintf("profile %s is not mintable, because it has %s", e.Profile, e.Reason),
		Hint: "the process that uses this profile creates its credential in memory; it is never written to a file"}
}

// LifetimeError is the error for a requested lifetime above the profile's maximum, or below one second.
type LifetimeError struct {
	Profile string
	Got     time.Duration
	Max     time.Duration // the profile's bound: its declared maximum, else its default
}

// Error is the one-line message.
func (e *LifetimeError) Error() string { return e.problem().Error() }

// Unwrap gives the message with its hint.
func (e *LifetimeError) Unwrap() error { return e.problem() }

func (e *LifetimeError) problem() *problem.Problem {
	return &problem.Problem{What: fmt.Sprintf("lifetime of profile %s must be 1s to %s, not %s", e.Profile, e.Max, e.Got),
		Hint: "ask for a shorter lifetime, or declare lifetime.max in the profile"}
}

// RowCost is the number of JWT bytes taken by one row's permission entries. An entry shared by several rows counts for each.
type RowCost struct {
	Row   string
	Bytes int
}

// GateError is the error for a credential whose encoded JWT would exceed its size limit (the gate). Nothing has been signed.
type GateError struct {
	Profile string
	Size    int       // bytes of the encoded JWT, signature included
	Gate    int       // bytes
	Widest  []RowCost // every row, sorted by descending cost and then by id
	Ways    []string  // changes that would make it fit, the cheapest first; a caller that knows the parameters adds them
}

// widestShown limits how many rows the error message names. GateError.Widest has all of them.
const widestShown = 3

// Error returns a one-line message with the size, the limit, and the rows that take the most bytes.
func (e *GateError) Error() string { return e.problem().Error() }

// Unwrap gives the message with its hint.
func (e *GateError) Unwrap() error { return e.problem() }

func (e *GateError) problem() *problem.Problem {
	var rows []string
	for _, c := range e.Widest[:min(len(e.Widest), widestShown)] {
		rows = append(rows, fmt.Sprintf("%s (%d bytes)", c.Row, c.Bytes))
	}
	what := fmt.Sprintf("user JWT of profile %s", e.Profile)
	if len(rows) > 0 {
		what += " (widest rows: " + strings.Join(rows, ", ") + ")"
	}
	hint := "name fewer channels, endpoints or commands, or split the permissions over two credentials"
	if len(e.Ways) > 0 {
		hint = "smallest change that fits: " + strings.Join(e.Ways, "; or ")
	}
	return &problem.Problem{What: what + " is too large", Got: fmt.Sprintf("%d bytes", e.Size), Want: fmt.Sprintf("at most %d", e.Gate), Hint: hint}
}

// refuse returns the error for a request that cannot be minted.
func refuse(what, hint string) error {
	return &problem.Problem{What: what, Hint: hint}
}
