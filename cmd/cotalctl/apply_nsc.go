package main

import (
	"errors"

	"github.com/cotalctl/cotalctl/internal/apply/target"
)

type nscFlags struct {
	Nsc string `hidden:""`
}

func (c *applyCmd) nscTarget(*app) (target.Target, error) { return nil, errors.ErrUnsupported }
