package main

import (
	"errors"

	"github.com/cotalctl/cotalctl/internal/apply/target"
)

type confFlags struct {
	Conf string `hidden:""`
}

func (c *applyCmd) confTarget(*app) (target.Target, error) { return nil, errors.ErrUnsupported }
