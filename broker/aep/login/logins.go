// Package login turns a request's bearer token into a broker connection, as the NATS user that the token maps to. It keeps one connection
// per token, and closes it when the token is no longer valid. The caller supplies the mapping.
//
// Start in logins.go; renew.go keeps a login valid.
package login

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"golang.org/x/sync/singleflight"
)

// These errors are final. Any other error means that the login could not be decided now.
var (
	ErrRefused = errors.New("the login is refused")
	ErrForeign = errors.New("a request without a token must come from this machine")
)

// MaxToken is the size in bytes of the largest token.
const MaxToken = 16 << 10

// Grant is the identity and the permissions that the current rules give a token.
type Grant struct {
	Name        string // the NATS user's name
	Party       string
	Permissions jwt.Permissions
	Inbox       string // the prefix of the connection's replies
	Mark        string // identifies the token in the event log; set only if its grant can be checked without the token

	// Holds, if not nil, is a cheap check that the token is still accepted. Review runs it first, so that a revocation does not wait while
	// other logins' permissions are computed.
	Holds func(context.Context) error
	// Sign runs the checks that need the broker, such as required ledger entries, and then mints the user JWT.
	Sign func(context.Context) (userJWT string, expires time.Time, err error)
}

// Decide returns the grant for a user's public key. Its errors and those of Sign wrap [ErrRefused] if the login is refused.
// They are logged, so they must not quote a token.
type Decide func(ctx context.Context, userKey string) (Grant, error)

// Config describes the logins of an instance.
type Config struct {
	Bearer    func(token string) Decide
	Anonymous Decide // decides local requests without a token; nil refuses them
	Dial      func(context.Context, ...nats.Option) (*nats.Conn, error)
	Logger    *slog.Logger        // may be nil
	Count     func(result string) // called with the result of each admission: "admitted", "refused" or "undecided"
	Limits
}

// Limits bound the logins of an instance. A zero field selects the default.
type Limits struct {
	Max        int           // maximum logins at once; default 4096. One party can have a quarter of them, and at least 16
	Admissions int           // maximum concurrent admissions; default 64
	Timeout    time.Duration // time limit for one admission, including time in the queue; default 5s
	Linger     time.Duration // how long a login is kept after its last Release; default 1m
}

// Logins holds an instance's logins, one per token.
type Logins struct {
	config     Config
	log        *slog.Logger
	life       context.Context
	end        context.CancelCauseFunc
	turns      chan struct{} // semaphore for Limits.Admissions
	admissions singleflight.Group
	keepers    sync.WaitGroup

	mu      sync.Mutex
	byHash  map[tokenHash]*Login
	reviews int
}

type tokenHash = [sha256.Size]byte

var (
	errClosed = errors.New("the instance is stopping")
	errIdle   = errors.New("it is not in use")
	errAway   = errors.New("the broker is unreachable")
)

// New returns logins that the caller must Close.
func New(c Config) *Logins {
	c.Max, c.Admissions = cmp.Or(c.Max, 4096), cmp.Or(c.Admissions, 64)
	c.Timeout, c.Linger = cmp.Or(c.Timeout, 5*time.Second), cmp.Or(c.Linger, time.Minute)
	if c.Count == nil {
		c.Count = func(string) {}
	}
	l := &Logins{config: c, log: cmp.Or(c.Logger, slog.New(slog.DiscardHandler)),
		turns: make(chan struct{}, c.Admissions), byHash: map[tokenHash]*Login{}}
	l.life, l.end = context.WithCancelCause(context.Background())
	return l
}

// Close ends every login and closes its connection.
func (l *Logins) Close() {
	l.mu.Lock()
	l.end(errClosed)
	l.mu.Unlock()
	l.keepers.Wait()
}

// Len counts the logins, including unused ones that are kept for Limits.Linger.
func (l *Logins) Len() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.byHash)
}

// Get returns the login of a token. The caller must Release it.
func (l *Logins) Get(ctx context.Context, token string) (*Login, error) {
	if token == "" || len(token) > MaxToken {
		return nil, l.failed(fmt.Errorf("%w: the token must have 1 to %d bytes, not %d", ErrRefused, MaxToken, len(token)))
	}
	return l.get(ctx, token)
}

// get is Get, except that the empty token selects the anonymous login.
func (l *Logins) get(ctx context.Context, token string) (*Login, error) {
	hash := sha256.Sum256([]byte(token))
	for range 3 { // a login may end between its admission and its use
		login := l.use(hash)
		if login == nil {
			if _, err, _ := l.admissions.Do(string(hash[:]), func() (any, error) { return nil, l.admit(hash, token) }); err != nil {
				return nil, err
			}
			if login = l.use(hash); login == nil {
				continue
			}
		}
		if login.awaitConnection(ctx) {
			return login, nil
		}
		if login.Release(); login.life.Err() == nil {
			break
		}
	}
	return nil, errAway
}

func (l *Logins) use(hash tokenHash) *Login {
	l.mu.Lock()
	defer l.mu.Unlock()
	login := l.byHash[hash]
	if login == nil || login.life.Err() != nil {
		return nil
	}
	login.users++
	return login
}

func (l *Logins) admit(hash tokenHash, token string) error {
	l.mu.Lock()
	known, reviews := l.byHash[hash], l.reviews
	l.mu.Unlock()
	if known != nil && known.life.Err() == nil {
		return nil
	}
	login := &Login{Anonymous: token == "", decide: l.config.Anonymous, hash: hash}
	if token != "" {
		login.decide = l.config.Bearer(token)
	}
	if err := login.open(l.life, l); err != nil {
		return l.failed(err)
	}
	if err := l.add(login, reviews); err != nil {
		login.end(err)
		login.conn.Close()
		return l.failed(err)
	}
	l.config.Count("admitted")
	l.log.Info("admitted", "name", login.Name)
	return nil
}

// add registers a login, evicting idle ones if needed. reviews is l.reviews from before the decision; if it has changed, the login is
// checked again.
func (l *Logins) add(login *Login, reviews int) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.life.Err() != nil {
		return errClosed
	}
	if share := max(l.config.Max/4, leastShare); !l.makeRoom(share, func(other *Login) bool { return other.Party() == login.Party() }) {
		return fmt.Errorf("all %d logins of party %s are in use", share, login.Party())
	}
	if !l.makeRoom(l.config.Max, func(*Login) bool { return true }) {
		return fmt.Errorf("all %d logins of this instance are in use", l.config.Max)
	}
	if reviews != l.reviews {
		login.wake()
	}
	l.byHash[login.hash], login.released = login, time.Now()
	l.keepers.Go(login.keep)
	return nil
}

const leastShare = 16

// makeRoom ends idle logins that match ofKind until their number is below most. It reports whether it succeeded.
func (l *Logins) makeRoom(most int, ofKind func(*Login) bool) bool {
	kind := slices.DeleteFunc(slices.Collect(maps.Values(l.byHash)), func(other *Login) bool { return !ofKind(other) })
	left := len(kind)
	for _, other := range kind {
		if left >= most && other.users == 0 {
			other.end(errIdle)
			delete(l.byHash, other.hash)
			left--
		}
	}
	return left < most
}

func (l *Logins) failed(err error) error {
	result := "undecided"
	if errors.Is(err, ErrRefused) {
		result = "refused"
	}
	l.config.Count(result)
	l.log.Warn(result, "reason", err)
	return err
}

// Review checks every login again after the rules have changed. When it returns, the logins that are refused or would get other
// permissions have ended. Required ledger entries are read afterwards, so that a broker that hangs does not delay a revocation.
func (l *Logins) Review() {
	l.mu.Lock()
	l.reviews++
	logins := slices.Collect(maps.Values(l.byHash))
	l.mu.Unlock()
	for _, login := range logins {
		if holds := login.grant.Holds; holds != nil {
			_ = login.endIfRefused(holds(login.life))
		}
	}
	for _, login := range logins {
		_, _ = login.review(login.life) // Login.keep retries after a temporary error
	}
	for _, login := range logins {
		login.wake()
	}
}

// Own opens a connection for the instance itself, and renews its JWT until Close. It stays open after a refusal or an outage.
func (l *Logins) Own(ctx context.Context, decide Decide) (*nats.Conn, error) {
	login := &Login{decide: decide, own: true, users: 1}
	if err := login.open(ctx, l); err != nil {
		return nil, err
	}
	l.keepers.Go(login.keep)
	return login.conn, nil
}
