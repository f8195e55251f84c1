package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/demo"
	"github.com/cotalctl/cotalctl/internal/base/exit"
)

type demoCmd struct {
	Login    bool   `help:"Show the auth callout instead: two people log in with OIDC tokens, talk, and renew one."`
	Plane    bool   `help:"Run it on three servers with the authority plane: people log in, and one is revoked."`
	Contract string `help:"Play the scenario of this contract: cotal-v0.5 (the default) or cotal-v0.3." placeholder:"NAME"`
	outputFlag
}

func (demoCmd) Help() string {
	return "It runs the seven steps of §12 with real clients and minted credentials. Each step also makes an attempt that must be " +
		"refused.\n\nNothing is kept. Exit 3 if a step fails.\n\n" + examples("cotalctl demo")
}

func (c *demoCmd) Run(a *app) error {
	var text io.Writer
	if !c.json() {
		text = a.stdout
	}
	doc, err := c.play(a, text)
	if err == nil && c.json() {
		err = writeJSON(a.stdout, doc)
	}
	if err == nil && doc.Failed > 0 {
		err = exit.ErrFindings
	}
	return err
}

func (c *demoCmd) play(a *app, text io.Writer) (*demo.Document, error) {
	switch known := demo.Contracts(); {
	case c.Plane && (c.Login || c.Contract != ""):
		return nil, exit.Usage(errors.New("--plane goes without --login and --contract"), "")
	case c.Plane:
		return demo.RunPlane(a.env(), text)
	case c.Login && c.Contract != "":
		return nil, exit.Usage(errors.New("--login goes without --contract"), "the login demo has a policy of its own")
	case c.Login:
		return demo.RunLogin(a.env(), text)
	case c.Contract == "":
		return demo.Run(a.env(), known[0], text)
	case !slices.Contains(known, c.Contract):
		return nil, exit.Usage(fmt.Errorf("--contract, got %q, want %s", c.Contract, strings.Join(known, " or ")),
			"cotalctl probe tries any contract on a broker")
	}
	return demo.Run(a.env(), c.Contract, text)
}
