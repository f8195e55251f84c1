package exit

import "errors"

// hinted is an error with a line that says what to do next.
type hinted struct {
	err  error
	hint string
}

// Error returns the message without the hint.
func (e *hinted) Error() string { return e.err.Error() }

// Hint says what to do next.
func (e *hinted) Hint() string { return e.hint }

// Unwrap returns the error without its hint.
func (e *hinted) Unwrap() error { return e.err }

// WithHint adds a hint to err, and leaves the exit code to the caller.
func WithHint(err error, hint string) error { return &hinted{err: err, hint: hint} }

// HintOf returns the hint that err carries, or "".
func HintOf(err error) string {
	var h interface{ Hint() string }
	if errors.As(err, &h) {
		return h.Hint()
	}
	return ""
}

// Advice is [HintOf] for an error that may have its exit code already.
func Advice(err error) string {
	if e, ok := errors.AsType[*Error](err); ok && e.Hint != "" {
		return e.Hint
	}
	return HintOf(err)
}
