package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/broker/services"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/evictord"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/plane"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/servicesd"
	"github.com/cotalctl/cotalctl/internal/embedded"
	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/login/service"
	"github.com/cotalctl/cotalctl/internal/show"
	"github.com/cotalctl/cotalctl/internal/space"
)

type upCmd struct {
	Space string `help:"Space. Default: the directory's only one, else main." placeholder:"NAME"`
	dirFlag
	Listen   string `default:"127.0.0.1:4222" help:"Address of the broker; port -1 is any free one. Default: ${default}." placeholder:"HOST:PORT"`
	Exchange string `help:"Loopback address of the plane. Default: 127.0.0.1:4280, or any free port if the broker has one." placeholder:"HOST:PORT"`
	Verbose  bool   `short:"v" help:"Log all that happens, not only warnings."`
	dutyFlags
}

func (c *upCmd) Help() string {
	return "It makes the space if there is none, and runs broker, evictor, plane and services in one process until SIGTERM. " +
		"It is for trying things: for several machines, see cotalctl explain cotal/services.\n\n" +
		examples("cotalctl up &", "cotalctl endpoint add com.acme.dice roll -o dice.creds")
}

// upWait bounds each wait of the parts for one another. They share a machine, which may be busy.
const upWait = 30 * time.Second

// stack is the parts of a space that run in one process.
type stack struct {
	*upCmd
	app    *app
	log    *slog.Logger
	url    string
	duties []services.Service
	life   context.Context // ends with a signal, or with the failure of a part
	end    context.CancelCauseFunc
	stops  []func() error
}

func (c *upCmd) Run(a *app) error { return withServiceLog(a, c.serve) }

func (c *upCmd) serve(a *app, buffer *service.LogBuffer) (err error) {
	if _, _, err := listenAddress("listen", c.Listen, 4222); err != nil {
		return err
	}
	level := map[bool]slog.Level{false: slog.LevelWarn, true: slog.LevelInfo}[c.Verbose]
	s := &stack{upCmd: c, app: a, log: slog.New(slog.NewTextHandler(buffer, &slog.HandlerOptions{Level: level}))}
	if s.duties, err = c.services(a); err != nil { // before anything is made
		return err
	}
	s.life, s.end = context.WithCancelCause(a.ctx)
	defer s.end(nil)
	started := announceStart(c.Dir)
	defer started()
	for _, start := range []func() error{s.provision, s.startBroker, s.startEvictor, s.startPlane, s.startServices} {
		if err = start(); err != nil {
			break
		}
	}
	if err == nil {
		s.greet()
		started()
		<-s.life.Done()
		err = context.Cause(s.life)
	}
	if a.ctx.Err() != nil {
		err = nil
	}
	for i := len(s.stops) - 1; i >= 0; i-- {
		err = errors.Join(err, s.stops[i]())
	}
	return err
}

func (s *stack) request() space.Request {
	return space.Request{Dir: s.Dir, Name: s.Space, Server: s.url, Timeout: upWait}
}

// provision leaves a space that has a plane as it is. Any other may be the rest of an interrupted run.
func (s *stack) provision() error {
	names, err := space.SpacesIn(s.Dir)
	if err != nil {
		return err
	} else if s.Space == "" && len(names) == 0 {
		s.Space = "main"
	}
	record, err := space.Recorded(s.Dir, s.Space)
	if s.Space == "" {
		_, record, err = space.OpenRecorded(s.Dir, "")
		s.Space = record.Space
	}
	if err != nil || record.Plane {
		return err
	}
	request := s.request()
	request.Choice = space.Choice{Default: defaultContract}
	return provisionQuietly(s.app, request)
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

func (s *stack) startBroker() error {
	broker, err := hostBroker(s.life, s.end, s.app, brokerFlags{dirFlag: s.dirFlag, Listen: s.Listen})
	if err == nil {
		s.url, s.stops = broker.ClientURL(), append(s.stops, broker.Shutdown)
	}
	return err
}

// hostBroker runs and announces the broker of a directory in this process. A store that breaks ends life: else the process would
// look well, and every write would time out.
func hostBroker(life context.Context, end context.CancelCauseFunc, a *app, flags brokerFlags) (*embedded.Server, error) {
	d, hosted, options, err := flags.open(a, true)
	if err != nil {
		return nil, err
	}
	broker, err := embedded.Start(life, embedded.Options{Dir: d, Config: options})
	if err != nil {
		return nil, err
	}
	go func() {
		select {
		case err := <-broker.Broken():
			end(exit.Failed(fmt.Errorf("the broker can store no more: %w", err),
				"free some space or mend the disk, and run it again: it goes on from what is stored"))
		case <-life.Done():
		}
	}()
	hosted.Restore(a.env(), broker)
	if err := broker.Announce(); err != nil {
		return nil, errors.Join(err, broker.Shutdown())
	}
	return broker, nil
}

// run runs a part until its turn to stop has come, and returns when it is ready.
func (s *stack) run(part func(context.Context) error, ready func() bool) error {
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := part(ctx); err != nil {
			s.end(err)
		}
	}()
	s.stops = append(s.stops, func() error { stop(); <-ended; return nil })
	for began := time.Now(); !ready() && s.life.Err() == nil; time.Sleep(10 * time.Millisecond) {
		if time.Since(began) > 2*upWait {
			return exit.Failed(errors.New("the space does not get ready"), "the log above has the cause")
		}
	}
	return context.Cause(s.life)
}

func (s *stack) startEvictor() error {
	evictor, err := evictord.New(evictord.Config{Dir: s.Dir, Space: s.Space, Timeout: upWait, Log: s.log.With("part", "evictor")})
	if err != nil {
		return err
	}
	return s.run(func(ctx context.Context) error { return evictor.Run(ctx, s.url) }, evictor.Ready)
}

func (s *stack) startPlane() error {
	usual := "127.0.0.1:4280"
	if strings.HasSuffix(s.Listen, ":-1") {
		usual = "127.0.0.1:0"
	}
	config := plane.Config{Env: s.app.env(), Space: s.request(), Web: plane.Web{Address: cmp.Or(s.Exchange, usual)}, Log: s.log.With("part", "plane")}
	config.Env.Notes = slog.NewLogLogger(config.Log.Handler(), slog.LevelWarn).Writer()
	server, err := plane.Start(config)
	if err != nil {
		return err
	}
	s.stops = append(s.stops, server.Close)
	return s.run(server.Wait, func() bool { return true })
}

// startServices has a fixed name in the lease. Only one broker runs on a directory, so a row of that name is a dead process's.
func (s *stack) startServices() (err error) {
	config := servicesd.Config{Holder: "up", Services: s.duties, Log: s.log.With("part", "services")}
	if config.Plane, err = (planeFlags{s.Space, s.dirFlag}).client(s.app); err != nil {
		return err
	}
	process := servicesd.New(config)
	return s.run(process.Run, process.Ready)
}

func (s *stack) greet() {
	dir := ""
	if s.app.given["dir"] {
		dir = " --dir " + show.Path(s.Dir)
	}
	if s.app.given["space"] {
		dir += " --space " + s.Space
	}
	fmt.Fprintf(s.app.stdout, "space %s is ready on %s\n", s.Space, s.url)
	fmt.Fprintf(s.app.stderr, "Next:\n  cotalctl endpoint add com.acme.dice roll%s -o dice.creds\n"+
		"  cotalctl principal activate alice%[1]s --channel team.backend --call com.acme.dice -o alice.creds\n", dir)
}
