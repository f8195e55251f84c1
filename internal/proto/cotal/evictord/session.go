package evictord

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/cotal/evictor"
	"github.com/cotalctl/cotalctl/broker/evict"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/nats/lasting"
	"github.com/cotalctl/cotalctl/internal/nats/sysapi"
)

const (
	pingJSZ   = "$SYS.REQ.SERVER.PING.JSZ"
	retryWait = 250 * time.Millisecond
)

// session is the evictor running with one set of credentials. A new credential has a new inbox, so it needs a new connection.
type session struct {
	credentials
	conns   []*nats.Conn // in the order of credentials.all
	closers []func()     // closers[i] closes conns[i]
	service *evictor.Service
	evictor *evict.Evictor
	closed  chan error // receives an error when a server closes a connection permanently
}

func (p *Process) open(ctx context.Context, servers string, creds credentials) (*session, error) {
	s := &session{credentials: creds, closed: make(chan error, len(creds.all()))}
	if err := p.start(ctx, servers, s); err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

func (p *Process) start(ctx context.Context, servers string, s *session) (err error) {
	for _, c := range s.all() {
		nc, closer, err := p.connect(ctx, servers, c, s.closed)
		if errors.Is(err, nats.ErrAuthorization) {
			return c.fail("%s refuses it", connect.Redacted(servers))
		} else if err != nil {
			return err
		}
		s.conns, s.closers = append(s.conns, nc), append(s.closers, closer)
	}
	serve, observer, kicker := s.conns[0], s.conns[1], s.conns[2]
	if p.ledgerUnchecked {
		if err := p.findLedger(ctx, observer, s.credentials); err != nil {
			return err
		}
	}
	config := s.identity
	config.Callers, config.Observe = p.config.Callers, p.observe
	config.Evictor, err = evict.New(evict.Config{Observer: observer, Kicker: kicker, Accounts: s.accounts,
		Wait: p.wait(observer), Timeout: p.config.Timeout, Listening: s.serve.account(), Roster: p.config.Pool.rosterOf(observer)})
	if err == nil {
		s.evictor = config.Evictor
		s.service, err = evictor.Serve(serve, config)
	}
	return err
}

func (p *Process) connect(ctx context.Context, servers string, c credential, closed chan<- error) (*nats.Conn, func(), error) {
	dial := func(options []nats.Option) (*nats.Conn, error) {
		return connect.To(ctx, servers, options...)
	}
	if pool := p.config.Pool; pool != nil && c.profile != serveProfile {
		owner := &Process{config: Config{Log: pool.Log, Options: p.config.Options}} // the connection outlasts this evictor
		return pool.get(servers+" "+string(c.text), func() (*nats.Conn, error) { return dial(owner.options(c, make(chan error, 1))) })
	}
	nc, err := dial(p.options(c, closed))
	return nc, nc.Close, err
}

// wait returns a duration longer than the servers' auth timeout. The servers' default auth timeout is a second longer with TLS.
func (p *Process) wait(nc *nats.Conn) time.Duration {
	if p.config.AuthTimeout > 0 {
		return p.config.AuthTimeout + time.Second
	}
	if _, err := nc.TLSConnectionState(); err == nil {
		return evict.DefaultWait + time.Second
	}
	return evict.DefaultWait
}

// findLedger checks that the accounts to scan include the one with the ledger. The plane's scanners connect there, so a scan without that
// account would report a running plane as gone.
func (p *Process) findLedger(ctx context.Context, nc *nats.Conn, c credentials) error {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(p.config.Timeout, evict.DefaultTimeout))
	defer cancel()
	sub, err := nc.SubscribeSync(nc.NewInbox())
	if err != nil {
		return err
	}
	defer sub.Unsubscribe()
	for _, account := range c.accounts {
		if err := sysapi.Send(nc, pingJSZ, sub.Subject, fmt.Appendf(nil, `{"account":%q,"streams":true}`, account)); err != nil {
			return err
		}
	}
	for bucket := "cotal_auth_" + c.identity.Space; ; {
		msg, err := sub.NextMsgWithContext(ctx)
		if err != nil {
			return exit.Failed(fmt.Errorf("no server shows the bucket %s in the accounts to scan", bucket),
				"give the public key of the space's account authority with --account")
		}
		if listsStream(sysapi.Body(msg), c.accounts, "KV_"+bucket) {
			return nil
		}
	}
}

func listsStream(jsz []byte, accounts []string, name string) bool {
	type stream struct{ Name string }
	type account struct {
		ID      string
		Streams []stream `json:"stream_detail"`
	}
	var reply struct {
		Data struct {
			Accounts []account `json:"account_details"`
		}
	}
	return json.Unmarshal(jsz, &reply) == nil && slices.ContainsFunc(reply.Data.Accounts, func(a account) bool {
		return slices.Contains(accounts, a.ID) && slices.Contains(a.Streams, stream{name})
	})
}

// ClientName begins the names of the evictor's connections.
const ClientName = "cotalctl evictor"

func (p *Process) options(c credential, closed chan<- error) []nats.Option {
	log, name := p.config.Log.With("profile", c.profile), ClientName
	if c.path == "" {
		name += space.SelfRenewing
	}
	own := []nats.Option{
		nats.UserCredentialBytes(c.text), connect.AllowedInbox, nats.Name(name), nats.NoCallbacksAfterClientClose(),
		nats.SyncQueueLen(1024), // enough for one answer from each server; the default allocates 512 KiB per request
		nats.DisconnectErrHandler(func(_ *nats.Conn, err error) { log.Warn("disconnected", "error", err) }),
		nats.ReconnectHandler(func(nc *nats.Conn) { log.Info("reconnected", "url", connect.Redacted(nc.ConnectedUrl())) }),
		nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) {
			p.warn("connection error", "profile", c.profile, "error", err)
		}),
		nats.ClosedHandler(func(nc *nats.Conn) { closed <- lasting.Closed(nc) }),
	}
	return lasting.Options(append(own, p.config.Options...)...)
}

func (s *session) connected() bool {
	return !slices.ContainsFunc(s.conns, func(nc *nats.Conn) bool { return !nc.IsConnected() })
}

// close answers the requests that have arrived, and closes the connections. A caller whose reply is lost retries.
func (s *session) close() {
	if s.service != nil {
		_ = s.service.Drain()
	}
	for _, closer := range s.closers {
		closer()
	}
}
