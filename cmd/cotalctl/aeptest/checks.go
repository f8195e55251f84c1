package aeptest

import (
	"reflect"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// Equal reports a test error if got differs from want. what names the case.
func Equal[T any](t testing.TB, what string, want, got T) {
	t.Helper()
	if !reflect.DeepEqual(want, got) {
		t.Errorf("%s\n got: %#v\nwant: %#v", what, got, want)
	}
}

// Same is Equal for a case that needs no name.
func Same[T any](t testing.TB, want, got T) {
	t.Helper()
	Equal(t, "", want, got)
}

// Eventually polls done until it returns true. what names the condition in the failure.
func Eventually(t testing.TB, what string, done func() bool) {
	t.Helper()
	natstest.Until(t, what, done)
}
