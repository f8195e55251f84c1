package plane

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/broker/services/registration"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
)

// hostsState says which host credentials this run of the plane has entered.
type hostsState struct {
	mu      sync.Mutex
	entered map[hostKey]bool
	logRead int64 // one more than the size of the space's log when all were last entered
}

// hostKey tells credentials apart. A renewal may keep the user.
type hostKey struct {
	user              string
	issuedAt, expires int64
}

// enterHosts enters the credentials that mint has recorded in the ledger, as those of [registration.Hosts].
func (s *Server) enterHosts(ctx context.Context, _ api.Done) (done api.Done, err error) {
	s.hosts.mu.Lock()
	defer s.hosts.mu.Unlock()
	issued, err := s.space.HostCredentials()
	if err != nil {
		return done, err
	}
	holder := sync.OnceValues(func() (wire.Holder, error) { return s.hostsHolder(ctx) })
	entered := map[hostKey]bool{}
	for _, i := range issued {
		key := hostKey{i.User, i.IssuedAt, i.Expires}
		if !s.hosts.entered[key] {
			if failed := s.enterHost(ctx, holder, i); failed != nil {
				err = errors.Join(err, failed)
				continue
			}
		}
		entered[key] = true
	}
	s.hosts.entered = entered
	return done, err
}

// EnterHosts is a [space.EnterWithoutPlane]. It is the space's plane for a moment, and serves nobody.
func EnterHosts(env *space.Env, r space.Request) error {
	s := &Server{config: Config{Env: env, Space: r}, log: slog.New(slog.DiscardHandler)}
	s.life, s.end = context.WithCancelCause(context.Background())
	enter := func(ctx context.Context) error {
		_, err := s.enterHosts(context.WithValue(ctx, callKey{}, new(call)), api.Done{})
		return err
	}
	for _, step := range []func(context.Context) error{s.openSpace, s.openRoom, s.openPlane, s.openRegistrar, s.loadDeferred, enter} {
		if err := step(env.Context); err != nil {
			return errors.Join(err, s.Close())
		}
	}
	return s.Close()
}

func (s *Server) enterHost(ctx context.Context, holder func() (wire.Holder, error), i keydir.Issued) error {
	h, err := holder()
	if err != nil {
		return err
	}
	_, err = s.plane.Enter(ctx, h, i.User, i.Account, time.Unix(i.IssuedAt, 0), time.Unix(i.Expires, 0))
	return err
}

// hostsHolder returns the lifecycle of [registration.Hosts], and activates it if necessary.
func (s *Server) hostsHolder(ctx context.Context) (wire.Holder, error) {
	out, err := s.activate(ctx, api.Activation{Operation: api.Operation{Who: api.Who{Name: registration.Hosts.Dot()}}})
	return wire.Holder{Principal: registration.Hosts, LifecycleUID: out.Principal.UID}, err
}

// enterLogged calls enterHosts at the start, and whenever the log has grown: a mint that could not reach the plane says so there.
func (s *Server) enterLogged(ctx context.Context) error {
	read := keydir.LogSize(s.space.Dir, s.space.Name) + 1
	if read == s.hosts.logRead {
		return nil
	}
	_, err := s.enterHosts(context.WithValue(ctx, callKey{}, new(call)), api.Done{})
	if err == nil {
		s.hosts.logRead = read
	}
	return err
}
