package plane

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/broker/cotal/claim"
	"github.com/cotalctl/cotalctl/broker/cotal/evictor"
	"github.com/cotalctl/cotalctl/broker/services/registration"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/nats/lasting"
	"github.com/cotalctl/cotalctl/wire"
)

const authProfile = "auth"

// self is the principal of the plane's own connections.
var self = wire.Principal{Owner: wire.OpenOwner, Actor: "auth"}

func (s *Server) openSpace(context.Context) (err error) {
	if s.space, err = servicehandle.Open(s.config.Env, s.config.Space); err != nil {
		return err
	}
	s.edition.Store(&edition{Resident: s.space})
	return checkContract(s.space)
}

// dial connects with one of the plane's profiles.
func (s *Server) dial(ctx context.Context, d servicehandle.Duty, more ...nats.Option) (*nats.Conn, error) {
	log := s.log.With("connection", d.Profile)
	return s.space.Dial(ctx, d, append([]nats.Option{
		nats.DisconnectErrHandler(lasting.WarnOfSilence(log)),
		nats.ReconnectHandler(func(*nats.Conn) { log.Info("reconnected") }),
		nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) {
			if !errors.Is(err, nats.ErrAuthExpired) { // the reconnect renews an expired credential
				log.Error("connection error", "error", err)
			}
		})}, more...)...)
}

func (s *Server) connect(ctx context.Context, profile string, params cotal.Params) (*nats.Conn, error) {
	return s.dial(ctx, servicehandle.Duty{Profile: profile, Values: params})
}

// keep is dial for a connection that lasts as long as the plane.
func (s *Server) keep(ctx context.Context, d servicehandle.Duty) (*nats.Conn, error) {
	nc, err := s.dial(ctx, d, nats.ClosedHandler(func(nc *nats.Conn) {
		s.end(fmt.Errorf("the server has closed the connection of %s: %v", d.Profile, nc.LastError()))
	}))
	if err == nil {
		s.onClose(nc.Close)
	}
	return nc, err
}

func (s *Server) openPlane(ctx context.Context) error {
	uid, agent := newID(), s.space.Contract.Profiles[agentProfile]
	auth := servicehandle.Duty{Profile: authProfile, Account: s.space.Topology.Account(agent.Name, agent.Home), Values: cotal.Params{"uid": uid}}
	caller, err := s.keep(ctx, auth)
	if err != nil {
		return err
	}
	oracle := evictor.NewClient(caller, s.space.Name, self, uid)
	if err := s.withRoom(ctx, func() error { return s.takeClaim(ctx, oracle) }); err != nil {
		return err
	}
	s.evictor = oracle
	s.drainer = s.newDrainer(oracle)
	s.plane, err = cotal.Open(ctx, cotal.Config{Space: s.space.Name, Claim: s.claim, Evictor: oracle, RevokeKeys: s.revokeKeys,
		Provisioner: provisioner{durables{s, record.Principal}}, Now: s.config.Env.Now, MaxSturdy: s.config.MaxSturdy, Drain: s.drainer.Retire,
		Connect: s.connect, Dependants: map[string][]string{registration.Services.Dot(): dependants()}})
	if err == nil {
		s.onClose(s.plane.Close)
	}
	return err
}

func (s *Server) takeClaim(ctx context.Context, oracle *evictor.Client) (err error) {
	s.claim, err = claim.Take(ctx, claim.Config{Space: s.space.Name, Oracle: oracle, Watch: s.config.Recheck, Own: s.config.Claims,
		Dial: func(ctx context.Context, profile string, options ...nats.Option) (*nats.Conn, error) {
			return s.space.Dial(ctx, servicehandle.Duty{Profile: profile}, options...)
		}})
	if errors.Is(err, claim.ErrHeld) || errors.Is(err, claim.ErrUnknown) {
		return exit.Refused(err, "")
	} else if err != nil {
		return err
	}
	s.onClose(func() {
		ctx, cancel := context.WithTimeout(context.Background(), releaseWait)
		defer cancel()
		process := cmp.Or(s.config.Process, s.config.Env.Context)
		defer context.AfterFunc(process, func() { time.AfterFunc(closeWait, cancel) })()
		if held, err := s.claim.Err() == nil, s.claim.Release(ctx); held {
			s.unreleased = err
		}
	})
	s.work.Go(func() {
		select {
		case <-s.claim.Done():
			s.end(s.claim.Err())
		case <-s.life.Done():
		}
	})
	return nil
}

func (s *Server) revokeKeys(ctx context.Context, keys []cotal.UserKey) error {
	var users []keydir.Issued
	for _, k := range keys {
		users = append(users, keydir.Issued{User: k.User, Account: k.Account, IssuedAt: k.IssuedAt.Unix(), Expires: k.Expires.Unix()})
	}
	if err := s.space.Revoke(ctx, users); err != nil {
		return fmt.Errorf("not every server has confirmed the revocation: %w", err)
	}
	return nil
}
