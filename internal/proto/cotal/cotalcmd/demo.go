package cotalcmd

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/demo"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
)

type DemoCmd struct {
	Login    bool   `help:"Show the auth callout instead: two people log in with OIDC tokens, talk, and renew one."`
	Plane    bool   `help:"Run it on three servers with the authority plane: people log in, and one is revoked."`
	Contract string `help:"Play the scenario of this contract: cotal-v0.5 (the default) or cotal-v0.3." placeholder:"NAME"`
	flags.OutputFlag
}

func (DemoCmd) Help() string {
	return "It runs the seven steps of §12 with real clients and minted credentials. Each step also makes an attempt that must be " +
		"refused.\n\nNothing is kept. Exit 3 if a step fails.\n\n" + app.Examples("cotalctl demo")
}

func (c *DemoCmd) Run(a *app.App) error {
	var text io.Writer
	if !c.JSON() {
		text = a.Stdout
	}
	doc, err := c.play(a, text)
	if err == nil && c.JSON() {
		err = app.WriteJSON(a.Stdout, doc)
	}
	if err == nil && doc.Failed > 0 {
		err = exit.ErrFindings
	}
	return err
}

func (c *DemoCmd) play(a *app.App, text io.Writer) (*demo.Document, error) {
	switch known := demo.Contracts(); {
	case c.Plane && (c.Login || c.Contract != ""):
		return nil, exit.Usage(errors.New("--plane cannot be used with --login or --contract"), "")
	case c.Plane:
		return demo.RunPlane(a.Env(), text)
	case c.Login && c.Contract != "":
		return nil, exit.Usage(errors.New("--login cannot be used with --contract"), "the login demo has a policy of its own")
	case c.Login:
		return demo.RunLogin(a.Env(), text)
	case c.Contract == "":
		return demo.Run(a.Env(), known[0], text)
	case !slices.Contains(known, c.Contract):
		return nil, exit.Usage(fmt.Errorf("--contract must be %s, not %q", strings.Join(known, " or "), c.Contract),
			"cotalctl probe tries any contract on a broker")
	}
	return demo.Run(a.Env(), c.Contract, text)
}
