package nsc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/provision"
)

const askAgain = 20 * time.Millisecond

// serverVersions asks each server which version of an account it enforces.
func (r *rollout) serverVersions(a *account) (map[string]version, error) {
	held := map[string]version{}
	for _, l := range r.servers.links {
		tokens, err := provision.AccountByServer(r.Req.Context, l.nc, a.stored.Subject, len(l.ids))
		if err != nil {
			return nil, connect.Explained("account "+a.name, err)
		}
		for _, id := range l.ids {
			if token, answered := tokens[id]; token != "" {
				if held[id], err = decodeAccount(token); err != nil {
					return nil, fmt.Errorf("account %s on server %s: %w", a.name, r.servers.names[id], err)
				}
			} else if answered {
				held[id] = version{}
			}
		}
	}
	return held, nil
}

func (r *rollout) checkServerVersions(a *account) error {
	now, err := r.serverVersions(a)
	for _, id := range sorted.Keys(now) {
		if !a.part.same(now[id], a.held[id]) && !a.part.same(now[id], a.next) {
			return moved(a, "on server "+r.servers.names[id])
		}
	}
	return err
}

// lacking names the servers that were last seen without the next version of an account.
func (r *rollout) lacking(a *account) (names []string) {
	for id, name := range r.servers.names {
		if !a.part.same(a.held[id], a.next) {
			names = sorted.Set(names, []string{name})
		}
	}
	return names
}

// push sends the accounts to the servers. A server that rejects one does not stop the run, because users of the other servers need their
// credentials; Conclude reports it.
func (r *rollout) push() error {
	for _, a := range r.accounts {
		if len(r.lacking(a)) == 0 {
			continue
		}
		if err := r.checkServerVersions(a); err != nil {
			return err
		}
		for _, l := range r.servers.links {
			load := func(ctx context.Context) error { return provision.LoadAccount(ctx, l.nc, a.stored.Subject, len(l.ids)) }
			r.servers.pushErr = cmp.Or(r.servers.pushErr, provision.Push(r.Req.Context, l.nc, a.next.token, l.ids, load))
		}
		err := r.await(a)
		r.servers.pushErr = cmp.Or(r.servers.pushErr, err)
		if err := r.Req.Step("push " + a.name); err != nil {
			return err
		}
	}
	return nil
}

// await polls until every server enforces the account JWT that it acknowledged, or until the timeout.
func (r *rollout) await(a *account) (err error) {
	ctx, cancel := context.WithTimeout(r.Req.Context, r.Req.Timeout)
	defer cancel()
	for {
		if a.held, err = r.serverVersions(a); err != nil || r.servers.pushErr != nil || len(r.lacking(a)) == 0 {
			return err
		}
		if err := retry.Sleep(ctx, askAgain); err != nil {
			return err
		}
	}
}

// proveInForce adds to the plan the servers that enforce the new version of every account, and fails if any server does not.
func (r *rollout) proveInForce(what, command string) error {
	s, plan := r.servers, r.Plan()
	var lacking []string
	for _, a := range r.accounts {
		lacking = sorted.Set(lacking, r.lacking(a))
	}
	for _, name := range slices.Sorted(maps.Values(s.names)) {
		if !slices.Contains(lacking, name) {
			plan.Servers = append(plan.Servers, name)
		} else {
			plan.Warn(apply.Unmet, apply.KindPolicy, plan.Policy, "not applied on "+name)
		}
	}
	again := "run " + command + " again"
	reload := "put the output of " + r.store.nsc("generate config --mem-resolver") + " into its configuration, reload it, and " + again
	later := again + " when all servers are back"
	notInForce := fmt.Errorf("the store has the %s, but it is not applied on %s", what, strings.Join(lacking, ", "))
	switch want := max(r.Req.Servers, s.expected); {
	case len(lacking) > 0 && errors.Is(s.pushErr, provision.ErrNobody):
		return exit.Refused(notInForce, "only a resolver of type full or cache takes a push; with resolver: MEMORY, "+reload)
	case len(lacking) > 0 && s.pushErr != nil:
		return exit.Refused(fmt.Errorf("%w: %s", notInForce, s.pushErr.Error()), "see the server's log; if it has resolver: MEMORY, "+reload)
	case len(lacking) > 0:
		return exit.Refused(notInForce, again)
	case len(s.silent) > 0:
		return exit.Refused(fmt.Errorf("the change is not confirmed on %s, which could not be queried", strings.Join(s.silent, ", ")), later)
	case len(s.names) < want:
		return exit.Refused(fmt.Errorf("only %d of %s answered", len(s.names), textfmt.Count(want, "server")), later)
	}
	plan.Counted = len(s.names) > 0
	return nil
}

// countReconnects counts the connected users of keys whose scope changes. changed maps those keys to their profiles.
func (r *rollout) countReconnects(a *account, changed map[string]string) error {
	if len(changed) == 0 {
		return nil
	}
	seen := map[string]bool{}
	for _, l := range r.servers.links {
		live, err := provision.LiveUsers(r.Req.Context, l.nc, a.stored.Subject, len(l.ids))
		if err != nil {
			return connect.Explained("list the connected users", err)
		}
		for _, u := range live {
			if profile := changed[u.Issuer]; profile != "" && !seen[u.User] {
				seen[u.User] = true
				r.Plan().Reconnect[profile]++
			}
		}
	}
	return nil
}
