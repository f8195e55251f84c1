package conf

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply/calloutsetup"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/nats/census"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
	"github.com/cotalctl/cotalctl/internal/nats/whoami"
)

// calloutInbox is where the service's user gets the list of its account's connections. Only so can apply see the instances, because a
// configuration gives it no system user.
const calloutInbox = "_INBOX_callout"

func calloutPermissions() string {
	return fmt.Sprintf("permissions: {subscribe: %s, publish: %s}",
		quoted([]string{calloutsetup.Requests, calloutInbox + ".>"}), quoted([]string{calloutsetup.Answers, census.OwnConnections}))
}

// proveCallout fails unless the callout's instances serve the policy. It names the open logins that the change does not reach.
func (r *rollout) proveCallout() error {
	if r.plan.Callout == "" || len(r.servers) == 0 {
		return nil
	}
	want := issuer.Expected{Callout: calloutAccount, Accounts: sorted.Set(r.loginAccounts())}
	return want.Conclude(r.Request, r.state, r.plan, r.old, func(_ context.Context, account string, subscriptions bool) ([]census.Connection, error) {
		if account == calloutAccount {
			return r.calloutConnections()
		}
		return r.connections(account, subscriptions)
	})
}

// calloutConnections lists the callout's account on each server.
func (r *rollout) calloutConnections() (all []census.Connection, err error) {
	login, request, err := r.calloutLogin()
	if err != nil {
		return nil, err
	}
	options := slices.Concat(login, []nats.Option{nats.Name("cotalctl"), nats.Timeout(r.Timeout), nats.NoReconnect(), connect.Quiet()}, r.Options)
	for _, s := range r.servers {
		nc, err := connect.To(r.Context, s.url, append(options, r.hostName(s.url))...)
		if err != nil {
			return all, unlisted(s, err)
		}
		one := census.Audience{Conn: nc, Servers: map[string]string{s.id: s.name}, Wait: r.Timeout}
		listed, err := one.Connections(r.Context, request,
			map[string]any{"server_name": s.name, "exact_match": true, "acc": calloutAccount, "subscriptions_detail": true})
		nc.Close()
		if err != nil {
			return all, unlisted(s, err)
		}
		all = append(all, listed...)
	}
	return all, nil
}

// unlisted explains why a server has not listed its connections. A refusal becomes [issuer.ErrNoLogin]: the login of a new callout works
// only after a restart.
func unlisted(s server, err error) error {
	denied := errors.Is(err, nats.ErrPermissionViolation) || errors.Is(err, whoami.ErrRefused)
	if denied || errors.Is(err, nats.ErrAuthorization) || errors.Is(err, nats.ErrNoResponders) || errors.Is(err, nats.ErrNkeysNotSupported) {
		return fmt.Errorf("%w on server %s: %w", issuer.ErrNoLogin, s, err)
	}
	return connect.Explained("ask server "+s.String()+" which policy the callout serves", err)
}

// calloutLogin returns the service's user, or else the user of --server, and the request that it may send.
func (r *rollout) calloutLogin() (login []nats.Option, request string, err error) {
	record, _ := issuer.Recorded(r.state) // without it, the keys may be in the usual place
	users := r.conf.block(calloutAccount).Get(usersKey).Items()
	for _, path := range []string{record.Keys, filepath.Join("callout", calloutkeys.KeysFile)} {
		keys, err := calloutkeys.Read(path)
		mayList := func(user *natsconf.Node) bool {
			isService := user.Get("nkey").Text() == calloutkeys.Public(keys.UserSeed)
			return isService && hasValues(user.Get("permissions", "publish"), calloutsetup.Answers, census.OwnConnections)
		}
		if err == nil && r.conf.answersIn(calloutAccount) && slices.ContainsFunc(users, mayList) {
			return []nats.Option{keys.Login(), nats.CustomInboxPrefix(calloutInbox)}, census.OwnConnections, nil
		}
	}
	if user := connect.LoginIn(r.Server); user != nil {
		return []nats.Option{user}, census.AllConnections, nil
	}
	return nil, "", exit.Failed(issuer.ErrNoLogin, "give a system user in --server, or see cotalctl explain services#what-an-issuer-reports")
}
