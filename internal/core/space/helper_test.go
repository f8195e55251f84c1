package space

import (
	"errors"
	"testing"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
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

func provisionSpace(t *testing.T, env *Env, req Request) {
	t.Helper()
	prepared, err := Open(env, req, ToProvision)
	natstest.OK(t, err)
	defer prepared.Close()
	change, err := Provision(prepared)
	natstest.OK(t, err)
	natstest.OK(t, change.Apply())
}
