package service

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/nats/lasting"
	"github.com/cotalctl/cotalctl/internal/nats/natserr"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
)

const (
	longestPause = 200 * time.Millisecond // shorter than the clients' wait, so that the service reconnects first
	flushWait    = 5 * time.Second
)

// Run connects, answers logins until ctx ends, and then drains. It retries an unreachable server forever. It fails if the server refuses
// the service's first connection or closes the connection for good. attrs are added to the log line "ready".
func (s *Service) Run(ctx context.Context, servers string, options []nats.Option, attrs ...any) error {
	closed := make(chan struct{})
	own := []nats.Option{s.config.Keys.Login(), nats.ErrorHandler(s.connectionError)}
	own = append(own, nats.CustomReconnectDelay(aheadOfClients))
	own = slices.Concat(reconnectForever(issuer.ServiceName, s.log), own, options)
	conn, err := connect.Await(ctx, s.log, servers, func() (*nats.Conn, error) { return connect.To(ctx, servers, own...) })
	if err != nil {
		if ctx.Err() != nil {
			return nil
		}
		return explained(servers, err)
	}
	defer conn.Close()
	conn.SetClosedHandler(func(*nats.Conn) { close(closed) })
	stopReader, err := s.startReader(ctx, func(login []nats.Option) (*nats.Conn, error) {
		all := slices.Concat(reconnectForever("cotalctl callout reader"+s.config.Suffix, s.log.With("connection", "reader")), login, options)
		return connect.To(ctx, servers, append(all, s.noticeReader)...)
	})
	if err != nil {
		return err
	}
	defer stopReader()
	if err := s.Start(conn); err != nil {
		return exit.Failed(err, provisionHint)
	}
	stopTending := s.tend(ctx, conn, func(name string) (*nats.Conn, error) {
		quiet := slog.New(slog.DiscardHandler) // the main connection reports what happens to both
		return connect.To(ctx, servers, slices.Concat(reconnectForever(name, quiet), []nats.Option{s.config.Keys.Login()}, options)...)
	})
	defer stopTending()
	if version := conn.ConnectedServerVersion(); !serverfacts.AppliesCalloutLimits.HoldsOn(version) {
		s.log.Warn("the server may ignore the tags and limits of logins", "version", version, "hint", upgradeHint)
	}
	s.log.Info("ready", append([]any{"url", connect.Redacted(conn.ConnectedUrl()), "space", s.config.Keys.Space}, attrs...)...)
	select {
	case <-closed:
		return exit.Failed(fmt.Errorf("%s: %w", connect.Redacted(servers), lasting.Closed(conn)),
			"the server's log says why; start the service again, as a supervisor does")
	case <-ctx.Done():
	}
	stopTending()
	if err := s.Drain(); err != nil {
		return exit.Failed(err, "the last logins may not have been answered")
	}
	s.log.Info("drained")
	return nil
}

// aheadOfClients is the service's reconnect delay. It starts short, because a client that reconnects first waits out the server's auth timeout.
func aheadOfClients(round int) time.Duration {
	const step = 20 * time.Millisecond
	return min(time.Duration(round)*step, longestPause) + rand.N(step)
}

const provisionHint = "the server must run with the settings that cotalctl callout provision made for these keys"

const rotatedHint = "if the keys were rotated, restart the service with the current keys.json"

// keysHint is for a login that stays unanswered. With outdated keys, the server sends the service's own login to the callout.
const keysHint = rotatedHint + "; else check the server's address and load"

func (s *Service) connectionError(_ *nats.Conn, _ *nats.Subscription, err error) {
	attrs := []any{"error", err}
	if natserr.Unanswered(err) || errors.Is(err, nats.ErrAuthorization) {
		attrs = append(attrs, "hint", keysHint)
	}
	s.log.Error("connection error", attrs...)
}

func explained(servers string, err error) error {
	if natserr.Unanswered(err) {
		return exit.Failed(errors.New(connect.Redacted(servers)+" did not accept the service's keys in time"), keysHint)
	}
	if errors.Is(err, nats.ErrAuthorization) {
		return exit.Failed(errors.New(connect.Redacted(servers)+" refuses the service's user"), rotatedHint+"; else "+provisionHint)
	}
	return connect.Explained(connect.Redacted(servers), err)
}

// reconnectForever returns the options for a connection that reconnects forever.
func reconnectForever(name string, log *slog.Logger) []nats.Option {
	return lasting.Options(
		nats.Name(name), nats.NoCallbacksAfterClientClose(),
		nats.DisconnectErrHandler(func(_ *nats.Conn, err error) { log.Warn("disconnected", "error", err) }),
		nats.ReconnectHandler(func(conn *nats.Conn) {
			_ = conn.FlushTimeout(flushWait) // wait until the server has the subscription again; a failure is logged as a disconnect
			log.Info("reconnected", "url", connect.Redacted(conn.ConnectedUrl()))
		}),
		nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) { log.Error("connection error", "error", err) }),
	)
}
