package main

import (
	"github.com/cotalctl/cotalctl/cmd/cotalctl/demo"
	"github.com/cotalctl/cotalctl/internal/base/exit"
)

type cbqsDemoCmd struct{}

func (cbqsDemoCmd) Help() string {
	return "It runs a NATS server, the reference chain, a writer and a standby on free loopback ports, and checks grants, leases, " +
		"a takeover, a revocation and the receipts. Nothing is kept. Exit 3 if a step fails.\n\n" + examples("cotalctl cbqs demo")
}

func (*cbqsDemoCmd) Run(a *app) error {
	doc, err := demo.RunCBQS(a.env(), a.stdout)
	if err == nil && doc.Failed > 0 {
		err = exit.ErrFindings
	} else if err == nil {
		a.next("cotalctl cbqs serve, in an empty folder")
	}
	return err
}
