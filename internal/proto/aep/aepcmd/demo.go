package aepcmd

import (
	"errors"
	"io"
	"strings"
	"sync"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/demo"
	"github.com/cotalctl/cotalctl/internal/base/daemon"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/cli/serve"
	"github.com/cotalctl/cotalctl/internal/proto/aep/aepd"
)

type aepDemoCmd struct {
	Page bool `help:"Then keep running until Ctrl-C, with simulated agents whose requests you answer in the page."`
}

func (aepDemoCmd) Help() string {
	return "It runs a broker and two instances on free loopback ports, and checks events, refusals, a restart and an approval. " +
		"No command of an agent is executed, and nothing is kept. Exit 3 if a step fails.\n\n" +
		app.Examples("cotalctl aep demo", "cotalctl aep demo --page")
}

func (c *aepDemoCmd) Run(a *app.App) error {
	log := daemon.NewLogBuffer(io.Discard) // the demo provokes warnings on purpose
	defer log.Close(serve.Wait)
	start := func(logins, dir, broker string) (demo.Instance, error) {
		cmd := &AEPServeCmd{Logins: logins, DirFlag: flags.DirFlag{Dir: dir}, Listen: "127.0.0.1:-1", Broker: broker}
		cmd.HookCapture = []string{"redacted"}
		cmd.MaxBytes = smallestLog // the broker reserves the log's full size on the disk
		return cmd.start(a, &serve.Process{Buffer: log, Probes: &daemon.ProbeListener{}})
	}
	doc, err := demo.RunAEP(a.Env(), a.Stdout, start, c.Page)
	if err == nil && doc.Failed > 0 {
		err = exit.ErrFindings
	} else if err == nil && !c.Page {
		a.Next("cotalctl aep demo --page to answer simulated agents, or cotalctl aep serve in an empty folder for your own")
	}
	return err
}

// start starts an instance as serve does, but handles no signals, prints nothing and returns at once.
func (c *AEPServeCmd) start(a *app.App, p *serve.Process) (demo.Instance, error) {
	config, err := c.config(a, p)
	if err != nil {
		return demo.Instance{}, err
	}
	s := &setup{AEPServeCmd: c, Host: serve.NewHost(a)}
	var instance *aepd.Instance
	if err = s.open(&config); err == nil {
		instance, err = aepd.Start(s.Life, config)
	}
	if err != nil {
		return demo.Instance{}, errors.Join(err, s.Close())
	}
	return demo.Instance{URL: instance.URL, Broker: strings.TrimPrefix(config.Server, "nats://"), Stop: sync.OnceValue(func() error {
		instance.Stop()
		return s.Close()
	})}, nil
}
