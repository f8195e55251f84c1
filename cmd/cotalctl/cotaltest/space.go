// Package cotaltest starts a whole Cotal space inside a test: real servers on loopback, the evictor, the authority plane and
// the services, each with the credentials of its profiles.
package cotaltest

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/testspace"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/evictord"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Name is the name of every test's space.
const Name ep.Space = "main"

// Options describe a space.
type Options struct {
	Servers  int    // 1 if 0; with more, every stream has that many replicas
	Topology string // "split" if empty
	MaxBytes int64  // bounds each stream of messages, if set
	NoShares bool   // as provision space --shares off
}

// Space is a provisioned space with its evictor and its plane. All of it is removed when the test ends.
type Space struct {
	URL string // lists all servers
	Dir string

	t        testing.TB
	env      *space.Env
	request  space.Request
	resident *servicehandle.Resident
	operator *api.Client
	plane    *plane.Server
}

// Must returns v, and fails the test on an error: Must(f())(t).
func Must[T any](v T, err error) func(testing.TB) T { return natstest.Must(v, err) }

// OK fails the test on an error.
func OK(t testing.TB, err error) {
	t.Helper()
	natstest.OK(t, err)
}

// Await waits until done returns true, and fails the test if that takes too long.
func Await(t testing.TB, what string, done func() bool) {
	t.Helper()
	natstest.Until(t, what, done)
}

// New starts a space without its services.
func New(t testing.TB, o Options) *Space {
	t.Helper()
	base := testspace.New(t, testspace.Options{Name: string(Name), Contract: "cotal-v0.5", Topology: cmp.Or(o.Topology, "split"), Servers: o.Servers})
	s := &Space{URL: base.URL, Dir: base.Dir, t: t, env: base.Env, request: base.Request, resident: base.Resident,
		operator: api.Operator(base.Dir, string(Name))}
	if o.MaxBytes != 0 || o.NoShares {
		s.bound(o)
	}
	s.startEvictor()
	s.startPlane()
	t.Cleanup(func() { _ = s.plane.Close() }) // the plane's claim disappears with the servers
	return s
}

func (s *Space) bound(o Options) {
	request := s.request
	request.Limits.MaxBytes = o.MaxBytes
	request.Shares = new(!o.NoShares)
	prepared := Must(space.Open(s.env, request, space.ToProvision))(s.t)
	defer prepared.Close()
	OK(s.t, Must(space.Provision(prepared))(s.t).Apply())
}

func (s *Space) startPlane(options ...nats.Option) {
	request := s.request
	request.Options = options
	s.plane = Must(plane.Start(plane.Config{Env: s.env, Space: request, Web: plane.Web{Address: "127.0.0.1:0"}, Log: testspace.Warnings(s.t)}))(s.t)
}

// RestartPlane stops the plane and starts another, whose connections get the options.
func (s *Space) RestartPlane(options ...nats.Option) {
	s.t.Helper()
	_ = s.plane.Close() // a plane that a breaker has killed cannot release its claim
	s.startPlane(options...)
}

// Operator is the client of the plane's socket.
func (s *Space) Operator() *api.Client { return s.operator }

func (s *Space) startEvictor() {
	evictor := Must(evictord.New(evictord.Config{Dir: s.Dir, AuthTimeout: time.Millisecond, Timeout: testspace.Patience, Log: slog.New(slog.DiscardHandler)}))(s.t)
	ctx, stop := context.WithCancel(s.env.Context)
	var running sync.WaitGroup
	running.Go(func() { _ = evictor.Run(ctx, s.URL) }) // if Run fails, the tests that need the evictor fail
	s.t.Cleanup(func() { stop(); running.Wait() })
	Await(s.t, "the evictor", evictor.Ready)
}

// Dial connects with a new credential of the profile. The credential is in no ledger. account is "space" or "authority".
func (s *Space) Dial(profile, account string, params map[string]any) *nats.Conn {
	s.t.Helper()
	nc := Must(s.dial(s.env.Context, profile, account, params))(s.t)
	s.t.Cleanup(nc.Close)
	return nc
}

func (s *Space) dial(ctx context.Context, profile, account string, params map[string]any, more ...nats.Option) (*nats.Conn, error) {
	if s.request.Topology == "single" {
		account = "space"
	}
	return s.resident.Dial(ctx, servicehandle.Duty{Profile: profile, Account: account, Values: params}, more...)
}
