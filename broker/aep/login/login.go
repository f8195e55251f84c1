package login

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/nats/lasting"
)

// Login is an accepted token and its NATS connection. All requests with that token share the Login.
type Login struct {
	Name      string // the NATS user's name
	Anonymous bool   // has no token, and so must never send commands
	*Rights

	logins  *Logins
	hash    tokenHash
	decide  Decide
	own     bool
	userKey string
	grant   Grant // the initial grant; the login ends if the rules later give it a different one
	conn    *nats.Conn
	life    context.Context
	end     context.CancelCauseFunc

	wakeup   chan struct{} // tells the goroutine keep to admit the login again
	opened   atomic.Bool
	user     atomic.Pointer[user]
	connUser atomic.Pointer[user]          // the JWT that the connection last presented
	back     atomic.Pointer[chan struct{}] // closed on reconnect; nil while connected

	// Guarded by logins.mu.
	users    int
	released time.Time
}

// Party is the login's name in subjects.
func (l *Login) Party() string { return l.grant.Party }

// Mark returns the Mark of the login's [Grant].
func (l *Login) Mark() string { return l.grant.Mark }

// Conn is the connection of the login's user. It buffers nothing while the broker is unreachable, and is closed when the login ends.
func (l *Login) Conn() *nats.Conn { return l.conn }

// Context ends when the login is revoked, expires or gets other permissions. It survives a restart of the broker.
func (l *Login) Context() context.Context { return l.life }

// Retain adds a reference to a login that the caller already holds.
func (l *Login) Retain() {
	l.logins.mu.Lock()
	defer l.logins.mu.Unlock()
	l.users++
}

// Release drops one reference to the login.
func (l *Login) Release() {
	l.logins.mu.Lock()
	defer l.logins.mu.Unlock()
	l.users--
	l.released = time.Now()
}

// open admits the login for the first time and connects it. The user's key never leaves the process.
func (l *Login) open(ctx context.Context, logins *Logins) error {
	l.logins, l.wakeup = logins, make(chan struct{}, 1)
	ctx, cancel := context.WithTimeout(ctx, logins.config.Timeout)
	defer cancel()
	done, err := logins.turn(ctx)
	if err != nil {
		return err
	}
	defer done()
	key, err := nkeys.CreateUser()
	if err != nil {
		return err
	}
	if l.userKey, err = key.PublicKey(); err != nil {
		return err
	}
	if l.grant, err = l.decide(ctx, l.userKey); err != nil {
		return err
	}
	l.Rights = RightsOf(l.grant.Permissions)
	if err := l.sign(ctx, l.grant); err != nil {
		return err
	}
	l.Name = l.grant.Name
	dial := func(options ...nats.Option) (*nats.Conn, error) { return logins.config.Dial(ctx, options...) }
	if l.conn, err = lasting.Through(dial, l.options(key)); err != nil {
		return err
	}
	l.life, l.end = context.WithCancelCause(logins.life)
	l.opened.Store(true)
	return nil
}

// connectionWait is how long a request waits for a reconnect, as during a renewal or a move to another server.
const connectionWait = time.Second

// awaitConnection waits briefly, and reports whether the login is connected. A disconnected login is not used, because it may have been
// revoked.
func (l *Login) awaitConnection(ctx context.Context) bool {
	back := l.back.Load()
	if back == nil {
		return true
	}
	select {
	case <-*back:
		return true
	case <-ctx.Done():
	case <-l.life.Done():
	case <-time.After(connectionWait):
	}
	return false
}
