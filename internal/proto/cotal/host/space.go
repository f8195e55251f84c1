package host

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/evictord"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/servicesd"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	readyWait    = time.Minute      // how long each part may keep failing at its start
	longestStart = 10 * time.Minute // of a part that is slow, and does not fail
	readyPoll    = 10 * time.Millisecond
)

// Parts describes evictor, plane and services of a space.
type Parts struct {
	Plane    plane.Config // also names the space, and has the logger for all three parts
	Services []services.Service
	Holder   string // the name of the services in their lease

	Own         *ep.Incarnation // see [servicesd.Config]
	AuthTimeout time.Duration   // the servers' auth timeout; 0 means their default

	pool   *evictord.Pool
	renew  time.Duration // how often the lease is renewed
	paused func()        // called when the start begins a wait that needs no CPU
}

// Space has the running evictor, plane and services of one space.
type Space struct {
	Plane *plane.Server

	parts    Parts
	evictor  *evictord.Process
	services *servicesd.Process
	life     context.Context // ends with the caller's context, or with the failure of a part
	end      context.CancelCauseFunc
	stops    []func() error // called in reverse order
}

// Serve starts the parts, calls ready, and serves until ctx ends or a part fails. The services stop first and release their lease,
// then the plane releases its claim, and last the evictor stops.
func (p Parts) Serve(ctx context.Context, ready func(*Space)) (err error) {
	p.Plane.Process = ctx
	s := &Space{parts: p}
	s.life, s.end = context.WithCancelCause(ctx)
	defer s.end(nil)
	for _, start := range []func() error{s.keepSystem, s.startEvictor, s.startPlane, s.startServices} {
		if err = start(); err != nil {
			break
		}
	}
	if err == nil {
		ready(s)
		<-s.life.Done()
		err = context.Cause(s.life)
	}
	if ctx.Err() != nil {
		err = nil
	}
	for _, stop := range slices.Backward(s.stops) {
		err = errors.Join(err, stop())
	}
	return err
}

// run starts a part in the background, registers its stop function, and returns when the part is ready. failed says when it has
// last failed. Giving up on a slow takeover would only begin it again.
func (s *Space) run(part func(context.Context) error, ready func() bool, failed func() time.Time) error {
	ctx, stop := context.WithCancelCause(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := part(ctx); err != nil {
			s.end(err)
		}
	}()
	s.stops = append(s.stops, func() error {
		if s.parts.Plane.Process.Err() == nil && s.parts.Own != nil {
			stop(servicesd.ErrRestart)
		}
		stop(nil)
		<-ended
		return nil
	})
	var failures series
	for began := time.Now(); !ready() && retry.Sleep(s.life, readyPoll) == nil; {
		if failures.extend(failed()) > readyWait || time.Since(began) > longestStart {
			return exit.Failed(errors.New("the space did not become ready in time"), "the log above has the cause")
		}
	}
	return context.Cause(s.life)
}

// series is a run of failures without a pause of readyWait.
type series struct{ first, last time.Time }

// extend takes the time of the latest failure, which may be zero, and returns how long the series has lasted.
func (s *series) extend(latest time.Time) time.Duration {
	if latest.IsZero() || latest.Sub(s.last) > readyWait {
		s.first = latest
	}
	s.last = latest
	return s.last.Sub(s.first)
}

func (s *Space) log(part string) *slog.Logger { return s.parts.Plane.Log.With("part", part) }

// env returns the environment of a part, whose notes go to the log.
func (s *Space) env(part string) *space.Env {
	env := *s.parts.Plane.Env
	env.Context, env.Notes = s.life, slog.NewLogLogger(s.log(part).Handler(), slog.LevelWarn).Writer()
	return &env
}

func (s *Space) keepSystem() error {
	stop := space.KeepSystem(s.env("plane"), s.parts.Plane.Space, nil)
	s.stops = append(s.stops, func() error { stop(); return nil })
	return nil
}

func (s *Space) startEvictor() (err error) {
	at := s.parts.Plane.Space
	s.evictor, err = evictord.New(evictord.Config{Dir: at.Dir, Space: at.Name, Timeout: at.Timeout, AuthTimeout: s.parts.AuthTimeout,
		Options: append(slices.Clip(at.Options), nats.Timeout(at.Timeout)), Pool: s.parts.pool, StopsLast: true, Log: s.log("evictor")})
	if err != nil {
		return err
	}
	return s.run(func(ctx context.Context) error { return s.evictor.Run(ctx, at.Server) }, s.evictor.Ready, time.Now)
}

func (s *Space) startPlane() (err error) {
	config := s.parts.Plane
	config.Env, config.Log, config.Buffer = s.env("plane"), s.log("plane"), nil
	if s.Plane, err = plane.Start(config); err != nil {
		return err
	}
	s.stops = append(s.stops, s.Plane.Close)
	return s.run(s.Plane.Wait, func() bool { return true }, time.Now)
}

func (s *Space) startServices() error {
	at := s.parts.Plane.Space
	s.services = servicesd.New(servicesd.Config{Plane: api.Operator(at.Dir, at.Name), Options: at.Options, Holder: s.parts.Holder, Renew: s.parts.renew,
		Services: s.parts.Services, Own: s.parts.Own, Registered: s.Plane.Registered, TakingOver: s.parts.paused, Log: s.log("services")})
	return s.run(s.services.Run, s.services.Ready, s.services.LastFailure)
}
