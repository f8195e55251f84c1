package doctor

import "github.com/cotalctl/cotalctl/internal/nats/natserr"

// Explain turns a connection or request error into one line that says what happened and what to do. For an unknown error it returns the
// error's text on one line, and for nil it returns "". It never shows a credential.
func Explain(err error) string {
	if err == nil {
		return ""
	}
	cause := natserr.Of(err)
	if cause.Hint == "" {
		return cause.What
	}
	return cause.What + "; hint: " + cause.Hint
}
