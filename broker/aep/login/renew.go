package login

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/wake"
	"github.com/cotalctl/cotalctl/internal/nats/lasting"
)

const (
	leastRenewalWait = 100 * time.Millisecond
	retryWait        = time.Second // delay before retrying an admission that failed temporarily

	// freshFor is the maximum age of a JWT that is used to reconnect. An older JWT may have been revoked while there was no connection to
	// drop.
	freshFor = time.Second
)

var (
	errChanged = errors.New("the rules grant it different permissions")
	errExpired = errors.New("it has expired")
	errStale   = errors.New("the login is still being renewed")
)

// user is a minted JWT.
type user struct {
	jwt             string
	minted, expires time.Time
}

func (l *Logins) turn(ctx context.Context) (done func(), err error) {
	select {
	case l.turns <- struct{}{}:
		return func() { <-l.turns }, nil
	case <-ctx.Done():
		return nil, fmt.Errorf("waiting behind %d other admissions: %w", cap(l.turns), ctx.Err())
	}
}

func (l *Login) sign(ctx context.Context, g Grant) error {
	token, expires, err := g.Sign(ctx)
	if err == nil {
		l.user.Store(&user{token, time.Now(), expires})
	}
	return err
}

func (l *Login) options(key nkeys.KeyPair) []nats.Option {
	return lasting.Options(
		nats.Name("cotalctl aep "+l.Name), nats.UserJWT(l.present, key.Sign),
		nats.CustomInboxPrefix(cmp.Or(l.grant.Inbox, "_INBOX")),
		nats.DisconnectErrHandler(func(nc *nats.Conn, err error) {
			lasting.WarnOfSilence(l.logins.log.With("name", l.Name))(nc, err)
			back := make(chan struct{})
			l.back.CompareAndSwap(nil, &back)
			l.wake()
		}),
		nats.ReconnectHandler(func(*nats.Conn) {
			if back := l.back.Swap(nil); back != nil {
				close(*back)
			}
		}),
		nats.ClosedHandler(func(*nats.Conn) { l.wake() }),
		nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) {
			if errors.Is(err, nats.ErrAuthRevoked) && l.opened.Load() && !l.own {
				l.end(err)
			} else if !errors.Is(err, errStale) {
				l.logins.log.Warn("connection error", "name", l.Name, "error", err)
			}
		}),
	)
}

// present returns the JWT for a connection attempt. It runs under the connection's lock, so it wakes keep to renew a stale JWT instead of
// doing so itself.
func (l *Login) present() (string, error) {
	u := l.user.Load()
	if l.opened.Load() && !l.own && time.Since(u.minted) > freshFor {
		l.wake()
		return "", errStale
	}
	l.connUser.Store(u)
	return u.jwt, nil
}

func (l *Login) wake() { wake.Up(l.wakeup) }

// keep checks and renews the login whenever it is woken, and before its JWT expires. It returns when the login has ended.
func (l *Login) keep() {
	defer l.forget()
	renewal, idle := time.NewTimer(l.untilRenewal()), time.NewTicker(l.logins.config.Linger/2)
	defer renewal.Stop()
	defer idle.Stop()
	for {
		select {
		case <-l.life.Done():
			return
		case <-idle.C:
			l.endIfIdle()
			continue
		case <-l.wakeup:
		case <-renewal.C:
		}
		err := l.readmit()
		switch {
		case l.life.Err() != nil:
			return
		case l.conn.IsClosed():
			l.end(cmp.Or(l.conn.LastError(), nats.ErrConnectionClosed))
		case !l.own && !time.Now().Before(l.user.Load().expires):
			l.end(errExpired)
		case err != nil:
			renewal.Reset(min(retryWait, l.untilRenewal()))
		default:
			l.switchToNewJWT()
			renewal.Reset(l.untilRenewal())
		}
	}
}

// untilRenewal returns half of the remaining lifetime of the connection's JWT, so checks get more frequent as the expiry approaches.
func (l *Login) untilRenewal() time.Duration {
	return max(time.Until(l.connUser.Load().expires)/2, leastRenewalWait)
}

// switchToNewJWT reconnects with the new JWT, if that lasts longer and the current one is past half of its lifetime.
func (l *Login) switchToNewJWT() {
	old, next := l.connUser.Load(), l.user.Load()
	if next.expires.After(old.expires) && time.Until(old.expires) <= time.Since(old.minted) && l.conn.IsConnected() {
		_ = l.conn.ForceReconnect() // fails only if the connection is closed, which wakes keep
	}
}

func (l *Login) readmit() error {
	ctx, cancel := context.WithTimeout(l.life, l.logins.config.Timeout)
	defer cancel()
	g, err := l.review(ctx)
	if err != nil {
		return err
	}
	if !l.own { // the instance's own connections skip the queue, because other logins depend on them
		done, err := l.logins.turn(ctx)
		if err != nil {
			return err
		}
		defer done()
	}
	return l.endIfRefused(l.sign(ctx, g))
}

// review applies the rules again, and ends the login if they refuse it or change its grant.
func (l *Login) review(ctx context.Context) (Grant, error) {
	g, err := l.decide(ctx, l.userKey)
	was := l.grant
	if err == nil && !l.own && (g.Name != was.Name || g.Party != was.Party || !reflect.DeepEqual(g.Permissions, was.Permissions)) {
		l.end(errChanged)
		return g, errChanged
	}
	return g, l.endIfRefused(err)
}

func (l *Login) endIfRefused(err error) error {
	if errors.Is(err, ErrRefused) && !l.own {
		l.end(err)
	}
	return err
}

func (l *Login) endIfIdle() {
	l.logins.mu.Lock()
	defer l.logins.mu.Unlock()
	if l.users == 0 && time.Since(l.released) >= l.logins.config.Linger {
		l.end(errIdle)
	}
}

func (l *Login) forget() {
	l.logins.mu.Lock()
	if l.logins.byHash[l.hash] == l {
		delete(l.logins.byHash, l.hash)
	}
	l.logins.mu.Unlock()
	l.conn.Close()
	if cause := context.Cause(l.life); cause != errIdle && cause != errClosed {
		l.logins.log.Warn("login ended", "name", l.Name, "reason", cause)
	}
}
