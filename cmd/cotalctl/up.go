package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/daemon"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/core/space/embedded"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/host"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane"
)

type upCmd struct {
	Space string `help:"Space. Default: the directory's only one, else main." placeholder:"NAME"`
	All   bool   `help:"Serve every space that has a plane; see cotalctl plane enable."`
	dirFlag
	Broker   string `aliases:"listen" default:"127.0.0.1:4222" help:"Address of the broker; port -1 is any free one. Default: ${default}." placeholder:"HOST:PORT"`
	Exchange string `help:"Loopback address of the plane. Default: 127.0.0.1:4280, or any free port if the broker has one." placeholder:"HOST:PORT"`
	Verbose  bool   `short:"v" help:"Log all that happens, not only warnings."`
	dutyFlags
}

func (c *upCmd) Help() string {
	return "It makes the space if there is none, and runs broker, evictor, plane and services in one process until SIGTERM. " +
		"It is for trying things: for several machines, see cotalctl explain cotal/services.\n\n" +
		examples("cotalctl up &", "cotalctl endpoint add com.acme.dice roll -o dice.creds")
}

// upWait limits each wait of one component for another. It is long because they share a machine, which may be busy.
const upWait = 30 * time.Second

func (c *upCmd) Validate() error {
	if c.All && c.Space != "" {
		return errors.New("--all and --space, got both, want one")
	}
	return nil
}

func (c *upCmd) Run(a *app) error { return withServiceLog(a, c.serve) }

func (c *upCmd) serve(a *app, buffer *daemon.LogBuffer) (err error) {
	if _, _, err := listenAddress("broker", c.Broker, 4222); err != nil {
		return err
	}
	parts, err := c.parts(a, buffer) // validate before anything is created
	if err != nil {
		return err
	}
	life, end := context.WithCancelCause(a.ctx) // cancelled by a signal or by a storage failure
	defer end(nil)
	started := announceStart(c.Dir)
	defer started()
	var broker *embedded.Server
	if err = c.provision(a); err == nil {
		broker, err = hostBroker(life, end, a, brokerFlags{dirFlag: c.dirFlag, Listen: c.Broker})
	}
	if err == nil {
		parts.Plane.Space.Server = broker.ClientURL()
		serve := c.serveOne
		if c.All {
			serve = c.serveAll
		}
		err = serve(life, a, parts, started)
	}
	if a.ctx.Err() != nil && broker == nil {
		err = nil
	} else if a.ctx.Err() == nil && life.Err() != nil {
		err = context.Cause(life)
	}
	if broker != nil {
		err = errors.Join(err, broker.Shutdown())
	}
	return err
}

// parts configures the plane and services. Leases carry the fixed name "up": only one broker runs on a directory, so an existing lease of
// that name is stale.
func (c *upCmd) parts(a *app, buffer *daemon.LogBuffer) (parts host.Parts, err error) {
	usual := "127.0.0.1:4280"
	if strings.HasSuffix(c.Broker, ":-1") {
		usual = "127.0.0.1:0"
	}
	parts = host.Parts{Holder: "up", Plane: plane.Config{Env: a.env(), Space: space.Request{Dir: c.Dir, Timeout: upWait},
		Web: plane.Web{Address: cmp.Or(c.Exchange, usual)}, Log: textLog(buffer, c.Verbose)}}
	parts.Services, err = c.services(a)
	return parts, err
}

func (c *upCmd) serveOne(life context.Context, a *app, parts host.Parts, started func()) error {
	parts.Plane.Space.Name = c.Space
	watch := host.Watch{Dir: c.Dir, Space: c.Space, Log: parts.Plane.Log, Away: func() error { started(); return nil }}
	return watch.WhileHere(life, func(ctx context.Context) error {
		return parts.Serve(ctx, func(s *host.Space) {
			parts.Plane.Web.Address = s.Plane.Address() // credential files name the port
			c.greet(a, parts.Plane.Space.Server)
			started()
		})
	})
}

func (c *upCmd) serveAll(life context.Context, a *app, parts host.Parts, started func()) error {
	if err := parts.Plane.Web.Check(); err != nil {
		return err
	}
	all, err := host.New(parts)
	if err != nil {
		return err
	}
	return all.Run(life, func(string) {
		for _, name := range all.Served() {
			fmt.Fprintf(a.stdout, "space %s is ready on %s\n", name, parts.Plane.Space.Server)
		}
		a.next("for another space, run cotalctl provision space NAME%s, then cotalctl plane enable NAME%[1]s", a.repeat("dir"))
		started()
	})
}

// provision creates the space, or completes it after an interrupted run. A space that has a plane is left unchanged.
func (c *upCmd) provision(a *app) error {
	names, err := space.SpacesIn(c.Dir)
	if err != nil || c.All && len(names) > 0 {
		return err
	} else if c.Space == "" && len(names) == 0 {
		c.Space = "main"
	}
	record, err := space.Recorded(c.Dir, c.Space)
	if c.Space == "" {
		_, record, err = space.OpenRecorded(c.Dir, "")
		c.Space = record.Space
	}
	if err != nil || record.Plane || record.Away != "" {
		return err
	}
	request := space.Request{Dir: c.Dir, Name: c.Space, Timeout: upWait, Choice: space.Choice{Default: defaultContract}}
	if err := provisionQuietly(a, request); err != nil || !c.All {
		return err
	}
	made, err := space.Reside(a.env(), request)
	if err != nil {
		return err
	}
	return plane.Enable(a.ctx, made)
}

// provisionQuietly makes or completes a space without a plan or a question.
func provisionQuietly(a *app, request space.Request) error {
	env := a.env()
	env.Applied = nil
	prepared, err := space.Prepare(env, request)
	if err != nil {
		return err
	}
	defer prepared.Close()
	change, err := prepared.Provision()
	if err != nil {
		return err
	}
	return change.Apply()
}

// hostBroker runs and announces the directory's broker in this process. A storage failure cancels life; otherwise the process would look
// healthy while every write timed out.
func hostBroker(life context.Context, end context.CancelCauseFunc, a *app, flags brokerFlags) (*embedded.Server, error) {
	d, hosted, options, err := flags.open(a, true)
	if err != nil {
		return nil, err
	}
	broker, err := embedded.Start(life, embedded.Options{Dir: d, Config: options, Stopping: a.brokerStops})
	if err != nil {
		return nil, err
	}
	go func() {
		select {
		case err := <-broker.Broken():
			end(exit.Failed(fmt.Errorf("the broker can store no more: %w", err),
				"free some space or repair the disk, and run it again: the stored data is kept"))
		case <-life.Done():
		}
	}()
	hosted.Restore(a.env(), broker)
	if err := broker.Announce(); err != nil {
		return nil, errors.Join(err, broker.Shutdown())
	}
	return broker, nil
}

func (c *upCmd) greet(a *app, url string) {
	fmt.Fprintf(a.stdout, "space %s is ready on %s\n", c.Space, url)
	where := a.repeat("dir", "space")
	a.next("cotalctl endpoint add com.acme.dice roll%s -o dice.creds", where)
	a.next("cotalctl principal activate alice%s --channel team.backend --call com.acme.dice -o alice.creds", where)
}
