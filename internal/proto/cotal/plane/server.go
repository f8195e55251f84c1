// Package plane is the process of Cotal's authority plane. It holds the claim and the keys of a space, and serves broker/cotal on the
// operator's socket, the users' exchange, and the rail ep.one.auth. It also runs one auth callout. server.go has the startup, and
// routes.go maps each route to its handler. See docs/design/cotal.md#the-planes-process.
package plane

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/broker/cotal/claim"
	"github.com/cotalctl/cotalctl/broker/cotal/evictor"
	"github.com/cotalctl/cotalctl/broker/services/drain"
	"github.com/cotalctl/cotalctl/broker/services/registration"
	"github.com/cotalctl/cotalctl/internal/base/daemon"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/login/service"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/room"
	"github.com/cotalctl/cotalctl/wire"
)

const (
	defaultLifetime = 15 * time.Minute
	sweepInterval   = 10 * time.Second
	closeWait       = 5 * time.Second  // timeout for calls in flight, for cancelled work, and for releasing the claim when the process ends
	releaseWait     = 10 * time.Second // timeout for releasing the claim before a restart; it covers a leader election
)

// Config describes a plane.
type Config struct {
	Env      *space.Env      // cancelling its context interrupts Start
	Process  context.Context // ends when no further plane will be started; Env's context if nil
	Claims   *sync.Map       // shared by the planes of one process; see [claim.Config.Own]
	Space    space.Request   // names the servers
	Web      Web
	Shared   *Shared          // if set, the plane uses this listener instead of opening Web
	People   *identity.Issuer // nil admits only managed agents
	Lifetime time.Duration    // the lifetime of a login token; 15 minutes if 0
	Fit      space.FitRequest // how the servers are checked before anything is issued
	Log      *slog.Logger
	Buffer   *daemon.LogBuffer // the buffer that Log writes to, if any

	// For the credential files that it issues:
	PublicServer string        // the broker's URL for clients, if that is not the plane's own
	Pin          string        // see [api.Invitation]
	FetchedTTL   time.Duration // the lifetime of a file that a secret fetches; the profile's if 0

	// For a process with many planes:
	Recheck time.Duration // how often to check the claim (default 1 s) and, while idle, the ledger's bucket (default 2 s)

	Commands  wire.Registry // the commands that handles may grant
	MaxSturdy time.Duration // the longest validity of a sturdy handle; 30 days if 0
}

// Server is a running plane.
type Server struct {
	config  Config
	log     *slog.Logger
	space   *servicehandle.Resident
	claim   *claim.Claim
	plane   *cotal.Plane
	evictor *evictor.Client
	drainer *drain.Drainer
	room    *room.Keeper

	registrar  *registration.Registrar
	registered atomic.Pointer[chan struct{}]
	services   servicesState
	adding     sync.Map // a *sync.RWMutex for each endpoint or lifecycle; see lockOf
	fitness    fitness
	deferrals  deferrals
	hosts      hostsState

	url             string
	keys            exchangeKeys
	keySet          []byte
	sentinel        string
	edition         atomic.Pointer[edition]
	untaken         error // why that is not the provisioned one; only followContract writes it
	people, bearers *identity.Verifier
	callout         *service.Service
	metrics         metrics

	accepting sync.Map // the session's id for each *acceptance

	operator, holders *api.Mux
	socket, port      net.Listener
	webs              map[net.Listener]*http.Server

	life    context.Context // ends on Close or on a fatal error, which is then its cause
	end     context.CancelCauseFunc
	work    sync.WaitGroup
	calls   sync.RWMutex // read-locked by each call
	closers []func()     // called in reverse order

	unreleased error // why the claim could not be released
}

// Start takes the exclusive claim on the space, and returns once the plane answers. If it does not get the claim, it changes nothing.
func Start(c Config) (*Server, error) {
	if err := c.Web.Check(); err != nil && c.Shared == nil {
		return nil, err
	}
	c.Lifetime = cmp.Or(c.Lifetime, defaultLifetime)
	s := &Server{config: c, log: c.Log, webs: map[net.Listener]*http.Server{}}
	s.life, s.end = context.WithCancelCause(context.Background())
	for _, step := range []func(context.Context) error{s.openSpace, s.openRoom, s.openPlane, s.openRegistrar, s.listen, s.prepareFolder,
		s.loadDeferred, s.repeatLockouts, s.startRoom, s.openVerifiers, s.startCallout, s.serveRail} {
		if err := step(c.Env.Context); err != nil {
			return nil, errors.Join(err, s.Close())
		}
	}
	s.routes()
	s.noteRegistration()
	s.webs[s.socket] = serveHTTP(s.socket, s.operator, s.log, s.end)
	if c.Shared != nil {
		s.onClose(c.Shared.add(s))
	} else {
		s.webs[s.port] = serveHTTP(s.port, boundBodies(http.HandlerFunc(s.serveHolder)), s.log, s.end)
	}
	s.work.Go(s.followContract)
	s.sweep("operations", s.plane.Resume)
	s.sweep("deferred", s.resumeDeferred)
	s.sweep("hosts", s.enterLogged)
	s.sweep("storage", s.sweepStorage)
	s.sweepWith("direct", s.room.Tidy, s.room.Pause) // the metrics have this name from when it kept only direct messages
	s.sweep("registrations", s.resumeRegistrations)
	s.sweep("sessions", s.plane.SweepSessions)
	return s, nil
}

// URL is where clients reach the plane.
func (s *Server) URL() string { return s.url }

// Address returns the address that the plane's exchange listens on, with the actual port if 0 was configured.
func (s *Server) Address() string {
	host, _, _ := net.SplitHostPort(s.config.Web.Address)
	_, port, _ := net.SplitHostPort(s.port.Addr().String())
	return net.JoinHostPort(host, port)
}

// Endpoints serves /metrics, /healthz and /readyz. They are the callout's, which starts and stops with the plane.
func (s *Server) Endpoints() http.Handler { return s.callout.Endpoints() }

// Metrics returns the metrics of the plane and its callout.
func (s *Server) Metrics() prometheus.Collector { return s.callout.Metrics() }

// Wait returns nil when ctx ends, or the reason why the plane cannot go on. Call Close in both cases.
func (s *Server) Wait(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case <-s.life.Done():
		return context.Cause(s.life)
	}
}

// Close lets the calls in flight finish for a moment, stops all work, and only then releases the claim. Call it once.
func (s *Server) Close() error {
	patience, cancel := context.WithTimeout(s.life, closeWait)
	defer cancel()
	if s.socket != nil {
		defer s.socket.Close()
	}
	for listener, web := range s.webs {
		if listener != s.socket || !s.away() { // a move reads a closed socket as "claim released", so keep it open then
			_ = web.Shutdown(patience)
		}
		defer web.Close()
	}
	context.AfterFunc(patience, func() { s.end(nil) }) // cancel the remaining work; the next plane resumes it
	idle := make(chan struct{})
	go func() {
		defer close(idle)
		s.calls.Lock() // never unlocked: later calls get "the plane is stopping"
		s.end(nil)
		s.work.Wait()
	}()
	select {
	case <-idle:
	case <-time.After(2 * closeWait): // work that ignores its cancellation fails once the claim is released
		s.log.Warn("stopping although some work has not ended")
	}
	for _, closer := range slices.Backward(s.closers) {
		closer()
	}
	return s.unreleased
}

func (s *Server) away() bool {
	info, _ := s.space.Dir.Space(s.space.Name) // an unreadable record counts as not away
	return info.Away != ""
}

func (s *Server) onClose(closer func()) { s.closers = append(s.closers, closer) }

func (s *Server) listen(ctx context.Context) (err error) {
	if s.socket, err = api.Listen(ctx, api.SocketPath(s.space.Dir.Path(), s.space.Name)); err != nil {
		return err
	}
	if shared := s.config.Shared; shared != nil {
		s.url = shared.urlOf(s)
	} else if s.port, s.url, err = s.config.Web.listen(s.log); err == nil {
		s.onClose(func() { s.port.Close() })
	}
	return err
}

func serveHTTP(listener net.Listener, handler http.Handler, log *slog.Logger, failed func(error)) *http.Server {
	web := &http.Server{Handler: handler, ReadTimeout: 10 * time.Second, WriteTimeout: api.CallTime + closeWait,
		ConnState: daemon.Shed(maxConnections), MaxHeaderBytes: 2 * identity.MaxToken, ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelWarn)}
	go func() {
		if err := web.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			failed(err)
		}
	}()
	return web
}

// sweep runs job at once and then periodically, until the plane ends. It logs when the job's result changes.
func (s *Server) sweep(name string, job func(context.Context) error) {
	s.sweepWith(name, job, retry.Sleep)
}

// sweepWith is sweep with a pause that may end early.
func (s *Server) sweepWith(name string, job func(context.Context) error, pause func(context.Context, time.Duration) error) {
	s.work.Go(func() {
		failing, logged := s.metrics.failing.WithLabelValues(name), ""
		for {
			ctx, cancel := context.WithTimeout(s.life, api.CallTime)
			err := job(ctx)
			cancel()
			if err != nil && err.Error() != logged && s.life.Err() == nil {
				logged = err.Error()
				failing.Set(1)
				s.log.Error("sweep failed", "sweep", name, "error", logged, "hint", failureOf(err).Hint)
			} else if err == nil && logged != "" {
				logged = ""
				failing.Set(0)
				s.log.Info("sweep recovered", "sweep", name)
			}
			if pause(s.life, retry.Aligned(sweepInterval)) != nil {
				return
			}
		}
	})
}
