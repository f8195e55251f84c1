package nsc

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/brokers"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

const clientName = "cotalctl"

// urls returns the URLs of --server, or else the URLs in the operator's JWT.
func (r *rollout) urls() []string {
	switch {
	case r.Req.Offline:
		return nil
	case r.Req.Server != "":
		return strings.Split(r.Req.Server, ",")
	}
	return serverURLs(r.operator)
}

func serverURLs(operator *jwt.OperatorClaims) []string {
	switch pushURL := operator.AccountServerURL; {
	case len(operator.OperatorServiceURLs) > 0:
		return operator.OperatorServiceURLs
	case pushURL != "" && !strings.HasPrefix(pushURL, "http"):
		return strings.Split(pushURL, ",")
	}
	return nil
}

// connect finds the servers and fetches their versions of the accounts.
func (r *rollout) connect() error {
	urls := r.urls()
	if len(urls) == 0 {
		return nil
	}
	login, err := r.systemLogin()
	switch {
	case err != nil:
		return err
	case login == nil && r.Req.PlanOnly && r.Req.Server == "":
		r.Plan().Warn(apply.Note, apply.KindPolicy, r.state.Policy, "the servers cannot be checked without a key of the system account or --creds")
		return nil
	case login == nil:
		return r.store.noSeed("a key of the operator's system account", "name a system user with --creds, or skip the servers with --offline")
	}
	if err := r.findServers(urls, login); err != nil {
		return err
	}
	for _, a := range r.accounts {
		if a.held, err = r.serverVersions(a); err != nil {
			return err
		}
		planned := r.Accounts[a.stored.Subject]
		for _, v := range a.versions()[1:] {
			planned.Held = append(planned.Held, v.AccountClaims)
		}
	}
	return nil
}

// findServers takes the first URL that answers for the named broker, and then links the others.
func (r *rollout) findServers(urls []string, login []nats.Option) error {
	failed := map[string]error{}
	dial := func(url string) (l *accounts.Link, err error) {
		if failed[url] == nil {
			l, failed[url] = r.link(url, login)
		}
		return l, failed[url]
	}
	roll := r.Req.Roll(r.rec.Servers)
	roll.Lag = census.ResolverLag
	config := brokers.Config{Roll: roll, URLs: urls, EveryURL: true, Dial: dial, Timeout: r.Req.Timeout, Now: r.Req.Now}
	for _, url := range urls {
		home, err := dial(url)
		if err != nil {
			continue
		}
		if r.servers, failed[url] = brokers.Open(r.Req.Context, config, home); r.servers != nil {
			return r.servers.Complete(r.Req.Context, brokers.Search{Until: time.Now().Add(r.Req.Timeout)})
		}
		home.Close()
	}
	return failed[urls[0]]
}

func (r *rollout) link(url string, login []nats.Option) (*accounts.Link, error) {
	nc, err := connect.To(r.Req.Context, url, r.options(login)...)
	if errors.Is(err, nats.ErrAuthorization) && r.Req.Creds == "" {
		return nil, exit.Failed(errors.Unwrap(connect.Explained("server "+connect.Redacted(url), err)),
			"check --server and --nsc: the server belongs to another deployment than operator "+r.operator.Name+", or lacks a key of its system account")
	} else if err != nil {
		return nil, connect.Explained("server "+connect.Redacted(url), err)
	}
	if err := connect.CheckVersion(nc.ConnectedServerVersion(), r.Req.Policy.Broker.Floor); err != nil {
		nc.Close()
		return nil, err
	}
	return &accounts.Link{URL: url, Pusher: nc, Doctor: nc}, nil
}

// reachesAll reports whether there are servers, and every one of them has answered.
func (r *rollout) reachesAll() bool {
	return r.servers != nil && !r.servers.Roll().HasGaps()
}

// rememberServers stores what the next run must know of the servers. It leaves the rest of the record as it is on disk.
func (r *rollout) rememberServers() error {
	next := r.Req.Roll(r.rec.Servers).Memory
	if r.servers != nil {
		next = r.servers.Remembered()
	}
	if r.Req.PlanOnly || next.Equal(r.rec.Servers) || !exists(r.state.Path(recordFile)) {
		return nil
	}
	stored, err := readRecord(r.state)
	if err != nil {
		return err
	}
	stored.Servers = next
	return r.state.WriteJSON(r.Req, recordFile, stored)
}

// checkTrusted refuses, before anything is written, to give the servers an account under a key that they do not trust.
func (r *rollout) checkTrusted() error {
	for _, a := range r.accounts {
		if err := r.trusts(a, a.next.Issuer); err != nil && len(r.lacking(a)) > 0 {
			return exit.Refused(fmt.Errorf("account %s: %w; nothing was changed", a.name, err),
				"restart the servers with the operator's current JWT, or put the seed of a key that they trust into the key store")
		}
	}
	return nil
}

func (r *rollout) trusts(a *account, key string) error {
	return cmp.Or(slice.Map(r.servers.Links(), func(l *accounts.Link) error { return l.CheckTrusts(a.stored.Subject, key) })...)
}

func (r *rollout) options(login []nats.Option) []nats.Option {
	own := []nats.Option{nats.Timeout(r.Req.Timeout), nats.NoReconnect(), nats.Name(clientName), connect.Quiet()}
	return slices.Concat(login, own, r.Req.Options)
}

// systemLogin returns the options to log in to the system account: those of --creds, or else of [Target.systemLogin].
func (r *rollout) systemLogin() ([]nats.Option, error) {
	if r.Req.Creds != "" {
		login, _, err := connect.Unexpired(r.Req.Creds, r.Req.Now())
		return login, err
	}
	return r.store.systemLogin(r.operator, r.Minter(), accounts.SystemRequests())
}
