package space

import (
	"errors"
	"testing"

	"github.com/cotalctl/cotalctl/internal/base/exit"
)

// codeOf returns the exit code of err.
func codeOf(t *testing.T, err error) int {
	t.Helper()
	var coded *exit.Error
	if !errors.As(err, &coded) {
		t.Fatalf("got %v, want an error with an exit code", err)
	}
	return coded.Code
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func provisionSpace(t *testing.T, env *Env, req Request) {
	t.Helper()
	prepared, err := Prepare(env, req)
	must(t, err)
	defer prepared.Close()
	change, err := prepared.Provision()
	must(t, err)
	must(t, change.Apply())
}
