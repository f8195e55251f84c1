package servicesd

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/broker/services/registration"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/nats/lasting"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	loginWait = 5 * time.Second        // timeout for fetching a login token at a reconnect, and for connecting
	freshFor  = 100 * time.Millisecond // how long a login token is used without asking for another
)

// clientName begins the names of the connections, which end in their profile.
const clientName = "cotalctl services "

// Works reports whether a connection of this name belongs to a working copy. A standby has only that of its lease.
func Works(connection string) bool {
	profile, ours := strings.CutPrefix(connection, clientName)
	return ours && profile != "supervisor"
}

// term is the period that a copy spends in one incarnation of the services. All its logins are bound to that incarnation.
type term struct {
	ep.Incarnation
	env        duty.Env
	supervisor *nats.Conn // holds the lease; stays open after ctx ends, to release it

	config Config
	ctx    context.Context // ends when the incarnation is superseded or the lease is lost
	end    context.CancelCauseFunc

	conns sync.Map // a key for each open *nats.Conn
}

// Env returns the [duty.Env] for one incarnation of the services, without taking the lease. It calls superseded when a login is refused
// permanently.
func Env(c Config, joined api.Services, superseded func(error)) duty.Env {
	c.Server = cmp.Or(c.Server, joined.Server)
	return duty.Env{Space: ep.Space(joined.Space), Self: ep.Caller{ID: registration.Services.Dot(), UID: joined.Instance}, Epoch: joined.Epoch,
		Connect: logins{c, joined.Incarnation, superseded}.connect, Plane: api.Manager{Client: c.Plane, By: joined.Incarnation},
		Redeemed: c.dialOnce, Registered: c.Registered, Log: c.Log, Now: time.Now, Count: func(string, string) {}}
}

func (p *Process) beginTerm(ctx context.Context, joined api.Services) (_ *term, err error) {
	t := &term{Incarnation: joined.Incarnation, config: p.config}
	t.ctx, t.end = context.WithCancelCause(ctx)
	t.env = Env(p.config, joined, t.end)
	open := t.env.Connect
	t.env.Connect = func(ctx context.Context, login duty.Login) (*nats.Conn, error) {
		nc, err := open(ctx, login)
		if err == nil {
			t.add(nc)
		}
		return nc, err
	}
	t.env.Count = func(service, result string) { p.metrics.work.WithLabelValues(service, result).Inc() }
	if t.supervisor, err = t.env.Connect(t.ctx, duty.Login{Profile: "supervisor", Account: duty.InAuthority}); err != nil {
		t.end(err)
		return nil, err
	}
	p.term.Store(t)
	return t, nil
}

// add asks nothing of the other connections, because nats.go keeps them locked while they wait for a server.
func (t *term) add(nc *nats.Conn) {
	t.conns.Store(nc, nil)
	closed := nc.StatusChanged(nats.CLOSED)
	go func() {
		if !nc.IsClosed() {
			<-closed
		}
		t.conns.Delete(nc)
	}()
}

// connected reports whether no connection is waiting for a server, or for a login.
func (t *term) connected() bool {
	for each := range t.conns.Range {
		if nc := each.(*nats.Conn); !nc.IsConnected() && !nc.IsClosed() {
			return false
		}
	}
	return true
}

func (t *term) close() {
	t.end(nil)
	t.supervisor.Close()
}

// cause returns the reason why the term ended, if it has, and otherwise err.
func (t *term) cause(err error) error { return cmp.Or(context.Cause(t.ctx), err) }

// dialOnce connects with a login token that is never renewed. The connection closes once the broker refuses the login token.
func (c Config) dialOnce(b api.Bearer) (*nats.Conn, error) {
	_, login := b.Login()
	own := []nats.Option{nats.Name(clientName + "session"), nats.Timeout(loginWait), connect.Quiet(), lasting.UntilRefused}
	return connect.To(context.Background(), c.Server, lasting.Options(slices.Concat(login, own, c.Options)...)...)
}

// logins opens connections with the plane's login tokens.
type logins struct {
	Config
	by         ep.Incarnation
	superseded func(error)
}

func (l logins) bearer(ctx context.Context, login duty.Login) (api.Bearer, error) {
	bearer, err := api.LoginService.Call(ctx, l.Plane, api.ServiceLogin{By: l.by, Login: login})
	// Conflict means that a takeover has begun and blocks new logins. It may still take a while, but it always ends this epoch.
	if failure, ok := errors.AsType[*api.Error](err); ok && slices.Contains([]string{api.Expired, api.Conflict, api.Unauthenticated}, failure.Code) {
		l.superseded(fmt.Errorf("epoch %d is superseded: %w", l.by.Epoch, err))
	}
	return bearer, err
}

// connect opens a connection that fetches a new login token at each reconnect.
func (l logins) connect(ctx context.Context, login duty.Login) (*nats.Conn, error) {
	bearer, err := l.bearer(ctx, login)
	if err != nil {
		return nil, err
	}
	id, fetched, log := rand.Text(), time.Now(), l.Log.With("connection", login.Profile)
	failing := false
	user := func() (string, string) { // nats.go never calls this concurrently
		if time.Since(fetched) > freshFor {
			ctx, cancel := context.WithTimeout(context.Background(), loginWait)
			defer cancel()
			fresh, err := l.bearer(ctx, login)
			if err == nil { // otherwise keep the old login token, which another callout may still admit
				bearer.Token, fetched = fresh.Token, time.Now()
			} else if !failing && login.Profile == "supervisor" {
				log.Warn("cannot log in again yet", "error", err)
			}
			failing = err != nil
		}
		return id, bearer.Token
	}
	options := slices.Concat([]nats.Option{nats.UserCredentialBytes([]byte(bearer.Sentinel)), nats.UserInfoHandler(user),
		nats.CustomInboxPrefix("_INBOX_" + id), nats.Name(clientName + login.Profile), nats.Timeout(loginWait),
		nats.DisconnectErrHandler(lasting.WarnOfSilence(log)),
		nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) {
			if !errors.Is(err, nats.ErrAuthExpired) && !errors.Is(err, nats.ErrAuthorization) { // the next token fetch fixes or explains these
				log.Error("connection error", "error", err)
			}
		})}, l.Options)
	nc, err := connect.To(ctx, l.Server, lasting.Options(options...)...)
	if err != nil {
		return nil, connect.Explained("server "+connect.Redacted(l.Server), err)
	}
	return nc, nil
}
