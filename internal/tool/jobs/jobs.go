// Package jobs has the steps of provision, apply and revoke, from an opened workspace to the result. The commands and the public package
// spaces both run them. It reads no flag and prints nothing itself.
package jobs

import (
	"errors"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/core/provision"
)

// CodeOf returns the exit code for an error.
func CodeOf(err error) int {
	var (
		coded  *exit.Error
		gate   *mint.GateError
		sealed *mint.SealedError
		life   *mint.LifetimeError
		plan   *provision.RefusedError
		merge  *keydir.ConflictError
	)
	switch {
	case errors.As(err, &coded):
		return coded.Code
	case errors.As(err, &gate), errors.As(err, &sealed), errors.As(err, &plan), errors.As(err, &merge), errors.Is(err, keydir.ErrTooLarge):
		return exit.CodeFindings
	case errors.As(err, &life):
		return exit.CodeUsage
	}
	return exit.CodeFailed
}
