package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/nats-io/nats.go"
	"golang.org/x/sync/errgroup"

	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/nats/natserr"
)

const (
	invalidToken = "cotalctl-callout-verify"
	trialUser    = "cotalctlcalloutverifytrial" // the CONNECT user name, for rules that read connect.user
	hintLog      = "the reason is in the service's log, or else in the server's"
	hintStuck    = "check that the service is not stuck and that the sentinel is valid"

	firstPing = 2 * time.Second // see [natserr.SlowLogin]

	// To measure the login rate, trialClients clients log in trialRounds times each.
	trialClients = 8
	trialRounds  = 8
)

// login makes a trial login. Its timeout is longer than the server's, so that the server's verdict arrives first.
func (s *facts) login(ctx context.Context, token string) error {
	wait := s.connected.AuthTimeout + time.Second
	opts := append(slices.Clip(s.Client), nats.Name(ClientName), nats.UserInfo(trialUser, ""), nats.Token(token),
		nats.Timeout(wait), nats.NoReconnect(), connect.Quiet())
	nc, err := connect.To(ctx, s.url, opts...)
	if err == nil {
		nc.Close()
	}
	return err
}

// checkService tries a login. A client gets the same error whether the service refuses or is silent, so the elapsed time decides which.
func (s *facts) checkService(ctx context.Context, r *Result) string {
	if _, total := s.listeners(r); total == 0 && r.Status == Pass {
		r.fail("start cotalctl callout serve", "no service is subscribed to %s, so every login is refused after %s",
			requestSubject, s.connected.AuthTimeout)
		return ""
	}
	if s.lacksSentinel(r) {
		return ""
	}
	began := s.Now()
	err := s.login(ctx, cmp.Or(s.Token, invalidToken))
	decided := err == nil || errors.Is(err, nats.ErrAuthorization)
	switch took := s.Now().Sub(began); {
	case err != nil && took >= s.connected.AuthTimeout:
		r.fail(hintStuck, "a trial login got no answer within %s", s.connected.AuthTimeout)
	case err == nil && s.Token == "" && !s.Certificate:
		r.fail("check that the callout is on, and which service answers", "an invalid token was admitted")
	case natserr.SlowLogin(err), decided && took >= firstPing:
		r.fail(hintStuck, "a trial login got no answer within %s, after which Go clients give up", firstPing)
	case !decided:
		r.unknown("check --server, the TLS flags and the control line", "the trial login did not reach the service: %v", err)
	case err != nil && s.Token != "":
		r.fail(hintLog, "the token of --token-file was refused")
	case err != nil:
		return "an invalid token was refused in time; --token-file tries a valid one"
	}
	return "a trial login was admitted"
}

// checkHerd checks that the service could admit all its clients again within the auth timeout, if all servers were reloaded together.
func (s *facts) checkHerd(ctx context.Context, r *Result) string {
	logins, timeout := 0, s.connected.AuthTimeout
	for _, account := range s.targets() {
		for _, c := range s.connections[account].read(r) {
			if s.minted(c) {
				logins++
			}
		}
	}
	for _, v := range s.servers {
		timeout = min(timeout, v.AuthTimeout)
	}
	if logins == 0 && s.Rate == 0 && s.Token == "" {
		return "no login is connected"
	}
	rate, source := s.Rate, "stated"
	if rate == 0 {
		if rate, source = s.measure(ctx, r), "measured"; rate == 0 {
			return ""
		}
	}
	capacity := math.Floor(rate * timeout.Seconds())
	figures := fmt.Sprintf("%d connected; at %.1f logins/s (%s), %.0f can return within %s", logins, rate, source, capacity, timeout)
	if float64(logins) > capacity {
		r.fail(fmt.Sprintf("reload one server at a time, or spread the clients' reconnects over %.0fs: see cotalctl explain callout#clients",
			math.Ceil(float64(logins)/rate)), "a reload or restart can lock clients out: %s", figures)
	}
	return figures
}

// measure returns logins per second, or 0 after recording why it cannot.
func (s *facts) measure(ctx context.Context, r *Result) float64 {
	if s.Token == "" {
		r.unknown("measure it with --token-file FILE, or state it with --rate N", "logins are connected, but the login rate is not known")
		return 0
	}
	if s.lacksSentinel(r) {
		return 0
	}
	began := s.Now()
	var group errgroup.Group // no context: a canceled login could still reach the server after the check has ended
	for range trialClients {
		group.Go(func() (err error) {
			for i := 0; i < trialRounds && err == nil; i++ {
				err = s.login(ctx, s.Token)
			}
			return err
		})
	}
	if err := group.Wait(); err != nil {
		r.unknown(hintLog, "the login rate could not be measured: %v", err)
		return 0
	}
	return trialClients * trialRounds / max(s.Now().Sub(began), time.Millisecond).Seconds()
}
