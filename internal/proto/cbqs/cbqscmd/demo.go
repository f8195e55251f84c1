package cbqscmd

import (
	"github.com/cotalctl/cotalctl/cmd/cotalctl/demo"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/cli/app"
)

type cbqsDemoCmd struct{}

func (cbqsDemoCmd) Help() string {
	return "It runs a NATS server, the reference chain, a writer and a standby on free loopback ports, and checks grants, leases, " +
		"a takeover, a revocation and the receipts. Nothing is kept. Exit 3 if a step fails.\n\n" + app.Examples("cotalctl cbqs demo")
}

func (*cbqsDemoCmd) Run(a *app.App) error {
	doc, err := demo.RunCBQS(a.Env(), a.Stdout)
	if err == nil && doc.Failed > 0 {
		err = exit.ErrFindings
	} else if err == nil {
		a.Next("cotalctl cbqs serve, in an empty folder")
	}
	return err
}
