// Package exit defines errors that carry an exit code and a hint for the user.
package exit

// Exit codes of the program.
const (
	CodeClean    = 0
	CodeFailed   = 1 // the command could not run: bad files, an unreachable server
	CodeUsage    = 2 // unknown flags, missing or malformed parameters
	CodeFindings = 3 // findings, drift, a refusal by a safety check, or a failed check
)

// Error is an error with an exit code and a hint of its own.
type Error struct {
	Code int
	Err  error // nil if the result was already printed
	Hint string
}

// Error returns the message without the hint.
func (e *Error) Error() string { return e.Err.Error() }

// Unwrap returns the error without its code.
func (e *Error) Unwrap() error { return e.Err }

// Usage returns an error with CodeUsage.
func Usage(err error, hint string) error { return &Error{CodeUsage, err, hint} }

// Failed returns an error with CodeFailed.
func Failed(err error, hint string) error { return &Error{CodeFailed, err, hint} }

// Refused returns an error with CodeFindings, for an action that a safety check refuses.
func Refused(err error, hint string) error { return &Error{CodeFindings, err, hint} }

// ErrFindings ends a command whose findings were already printed.
var ErrFindings = &Error{Code: CodeFindings}

// With returns an error that sets the exit code and prints nothing, or nil for code 0.
func With(code int) error {
	if code == CodeClean {
		return nil
	}
	return &Error{Code: code}
}
