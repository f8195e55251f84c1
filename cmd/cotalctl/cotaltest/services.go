package cotaltest

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/internal/dev/test/testspace"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/servicesd"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Env returns an environment for running the services without a lease or a takeover. Its connections get the options.
func (s *Space) Env(options ...nats.Option) duty.Env {
	self := ep.Caller{ID: "local.manager", UID: "servicesofthetestspace00000"}
	own := map[string]string{"owner": "local", "actor": "manager", "uid": self.UID, "instance": self.UID, "epoch": "1"}
	return duty.Env{Space: Name, Self: self, Epoch: 1, Log: testspace.Warnings(s.t), Now: time.Now, Count: func(string, string) {},
		Connect: func(ctx context.Context, l duty.Login) (*nats.Conn, error) {
			params := map[string]any{}
			for _, p := range s.resident.Contract.Profiles[l.Profile].Params {
				if value, ok := own[p.Name]; ok {
					params[p.Name] = value
				}
			}
			maps.Copy(params, l.Params)
			return s.dial(ctx, l.Profile, l.Account, params, append([]nats.Option{nats.ReconnectBufSize(-1)}, options...)...)
		}}
}

// Services runs the given services, or all if none is given, until stop is called or the test ends.
func (s *Space) Services(only ...services.Service) (stop func()) {
	s.t.Helper()
	return s.ServicesIn(s.Env(), only...)
}

// ServicesIn is [Space.Services] in an environment that the test has changed.
func (s *Space) ServicesIn(env duty.Env, only ...services.Service) (stop func()) {
	s.t.Helper()
	if only == nil {
		only = services.All()
	}
	stop = sync.OnceFunc(Must(services.Start(s.env.Context, env, only...))(s.t).Stop)
	s.t.Cleanup(stop)
	return stop
}

// PlaneEnv is [Space.Env] with the plane's own logins and calls, in the current epoch of the services.
func (s *Space) PlaneEnv(options ...nats.Option) duty.Env {
	s.t.Helper()
	return servicesd.Env(s.Copy(options...), Must(api.JoinServices.Call(s.env.Context, s.operator, api.Done{}))(s.t), func(error) {})
}

// Copy returns the configuration of one process that runs all services.
func (s *Space) Copy(options ...nats.Option) servicesd.Config {
	return servicesd.Config{Plane: s.operator, Options: options, Services: services.All(), Log: testspace.Warnings(s.t)}
}
