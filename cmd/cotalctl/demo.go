package main

import (
	"io"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/demo"
	"github.com/cotalctl/cotalctl/internal/exit"
)

type demoCmd struct {
	Plane bool `xor:"scenario" help:"Run it on three servers with the authority plane: people log in, and one is revoked."`
	Login bool `xor:"scenario" help:"Show the auth callout instead: two people log in with OIDC tokens, talk, and renew one."`
	outputFlag
}

// Help is the example under the flags.
func (demoCmd) Help() string {
	return "The seven steps of §12 with real clients on minted credentials, and beside each the attempt that must be refused.\n\nNothing is kept. Exit 3 where any line fails.\n\n" + examples("cotalctl demo")
}

func (c *demoCmd) Run(a *app) error {
	var text io.Writer
	if !c.json() {
		text = a.stdout
	}
	run := demo.Run
	if c.Login {
		run = demo.RunLogin
	} else if c.Plane {
		run = demo.RunPlane
	}
	doc, err := run(a.env(), text)
	if err == nil && c.json() {
		err = writeJSON(a.stdout, doc)
	}
	if err == nil && doc.Failed > 0 {
		err = exit.ErrFindings
	}
	return err
}
