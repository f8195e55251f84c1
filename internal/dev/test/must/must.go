// Package must panics on errors in test setup. It is for chained calls and for callbacks that have no testing.T; elsewhere use natstest.OK.
package must

// Get returns v, or panics with err.
func Get[T any](v T, err error) T {
	OK(err)
	return v
}

// OK panics if err is not nil.
func OK(err error) {
	if err != nil {
		panic(err)
	}
}
