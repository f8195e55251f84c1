package cotal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/creds"
	"github.com/cotalctl/cotalctl/cotal/exchange"
	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Error is a refusal or a failure. It has an error code of §13.3, and an outcome that says whether the command has run.
type Error = ep.Error

// declined is [ep.Refuse] for a request that this process sends. If a handler passes the error on, its own caller gets the outcome unknown
// instead of not-executed.
func declined(code ep.Code, format string, args ...any) *Error {
	failure := ep.Refuse(code, format, args...)
	failure.Received = true
	return failure
}

// Option configures [Connect].
type Option func(*options) error

type options struct {
	file  creds.File // as at the first connect; see [Conn.user]
	renew func(context.Context) ([]byte, error)
	nats  []nats.Option

	oneTask, noTasks, patient bool
	slowed                    func()

	plane exchange.Client
	login *login // set instead of file
}

// CredentialsFile names the file that "principal activate" or "endpoint add" has written. It is also the source of [Renewal].
func CredentialsFile(path string) Option {
	read := func(context.Context) ([]byte, error) {
		f, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		return io.ReadAll(io.LimitReader(f, creds.MaxBytes+1))
	}
	return func(o *options) error {
		text, err := read(context.Background())
		if err != nil {
			return err
		} else if err := Credentials(text)(o); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		if o.renew == nil {
			o.renew = read
		}
		return nil
	}
}

// Credentials is [CredentialsFile] for the content of such a file.
func Credentials(text []byte) Option {
	return func(o *options) (err error) { o.file, err = creds.Parse(text); return err }
}

// NATS adds options of nats.go, such as those for TLS, to every connection.
func NATS(more ...nats.Option) Option {
	return func(o *options) error { o.nats = append(o.nats, more...); return nil }
}

// OneTask makes [Conn.Messages] fetch a task of the role only after the last one got its [Message.Ack] or [Message.Nak]. Use it if the
// program reads messages ahead of its work, so that it keeps no tasks from the role's other holders. It needs a single loop over Messages.
func OneTask() Option { return func(o *options) error { o.oneTask = true; return nil } }

// NoTasks makes [Conn.Messages] leave out the tasks of the role. The program takes each with [Conn.Task], when it is free for one.
func NoTasks() Option { return func(o *options) error { o.noTasks = true; return nil } }

// Patient makes the connection wait for the broker without a limit, instead of five minutes. It still ends with [ErrDropped] if servers accept
// it and hang up for that long (§13.12).
func Patient() Option { return func(o *options) error { o.patient = true; return nil } }

// Conn is an agent's connection to its space. It is safe for concurrent use.
type Conn struct {
	options
	url    string
	space  ep.Space
	self   ep.Caller
	agent  creds.User // as at the first connect, which has the same grants as any later one
	nc     *nats.Conn
	caller *rail.Caller
	chat   chat

	allowances allowances
	renewal    renewal
	contracts  contracts
	redeemed   *Redeemed // set if this connection was made by redeeming a handle

	life    context.Context // ends with Close, or when the broker has closed the connection for good
	end     context.CancelCauseFunc
	mu      sync.Mutex
	closers []func()

	sessions sync.RWMutex // each session holds a read lock until it has told its peer that life has ended
}

// Connect connects as the credential's principal. If url is empty, it uses the URL in the credential file, or else nats.DefaultURL. url
// may be a join link of the credential's space (§10). Its channels are not joined.
func Connect(url string, opts ...Option) (*Conn, error) {
	c := new(Conn)
	for _, opt := range opts {
		if err := opt(&c.options); err != nil {
			return nil, err
		}
	}
	if (c.login == nil) == (len(c.file.Users) == 0) {
		return nil, errors.New("a connection needs one of the options CredentialsFile, Credentials and Login")
	} else if c.login != nil {
		u, err := c.login.user(c.exchange())
		if err != nil {
			return nil, err
		}
		c.file.Users = []creds.User{u}
	}
	if url == "" && c.file.Pin != "" {
		c.nats = slices.Insert(c.nats, 0, nats.Secure(exchange.Pinned(c.file.Pin)))
	}
	c.url, c.agent = cmp.Or(url, c.file.Server, nats.DefaultURL), c.file.Users[0]
	c.space, c.self = ep.Space(c.agent.Tag("space")), ep.Caller{ID: c.agent.Tag("principal"), UID: c.agent.Tag("uid")}
	if c.space == "" || !c.self.Valid() {
		return nil, declined(ep.Unauthenticated, "the credential has the profile %.40q; use the credential of an agent or an endpoint", c.agent.Tag("profile"))
	}
	var err error
	if c.url, err = c.follow(c.url); err != nil {
		return nil, err
	}
	c.life, c.end = context.WithCancelCause(context.Background())
	c.renewal.refused = make(chan struct{}, 1)
	if c.nc, err = c.dial(0); err == nil {
		c.caller, err = rail.NewCaller(c.nc, c.space, c.self)
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	if c.renews() {
		go c.keepRenewed()
	}
	return c, nil
}

// follow returns the server of a join link, and any other address unchanged.
func (c *Conn) follow(address string) (string, error) {
	if !wire.IsLink(address) {
		return address, nil
	}
	switch link, err := wire.ParseLink(address); {
	case err != nil:
		return "", declined(ep.BadRequest, "%v", err)
	case link.Token+link.User+link.Password != "":
		return "", declined(ep.BadRequest, "the join link has a login, which cannot be used together with a credential")
	case link.Space != string(c.space):
		return "", declined(ep.BadRequest, "the join link is for space %s, but the credential is for %s", link.Space, c.space)
	default:
		return link.Server, nil
	}
}

// onClose registers a function for Close to run. The functions run in reverse order.
func (c *Conn) onClose(closer func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closers = append(c.closers, closer)
}

// Close closes the connection and stops everything that uses it.
func (c *Conn) Close() {
	c.end(nats.ErrConnectionClosed)
	c.sessions.Lock()
	defer c.sessions.Unlock()
	c.mu.Lock()
	closers := c.closers
	c.closers = nil
	c.mu.Unlock()
	for _, closer := range slices.Backward(closers) {
		closer()
	}
}

// Done is closed when the connection has ended for good. [Conn.Err] then says why.
func (c *Conn) Done() <-chan struct{} { return c.life.Done() }

// Err is nil until the connection has ended.
func (c *Conn) Err() error { return context.Cause(c.life) }

// Space is the name of the space.
func (c *Conn) Space() string { return string(c.space) }

// Self is the principal and its lifecycle.
func (c *Conn) Self() ep.Caller { return c.self }
