package nsc

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/nats/layout"
)

// serverVersions asks each server which version of an account it enforces.
func (r *rollout) serverVersions(a *account) (map[string]version, error) {
	held := map[string]version{}
	for _, l := range r.servers.Links() {
		tokens, err := l.Enforced(r.Req.Context, a.stored.Subject)
		if err != nil {
			return nil, connect.Explained("account "+a.name, err)
		}
		for _, id := range sorted.Keys(l.Servers) {
			if token, answered := tokens[id]; token != "" {
				if held[id], err = decodeAccount(token); err != nil {
					return nil, fmt.Errorf("account %s on server %s: %w", a.name, r.servers.Names()[id], err)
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
			return moved(a, "on server "+r.servers.Names()[id])
		}
	}
	return err
}

// lacking names the servers that were last seen without the next version of an account.
func (r *rollout) lacking(a *account) (names []string) {
	for id, name := range r.servers.Names() {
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
		if len(r.lacking(a)) == 0 && !a.marked {
			continue
		}
		if err := r.checkServerVersions(a); err != nil {
			return err
		}
		for _, l := range r.servers.Links() {
			r.pushErr = cmp.Or(r.pushErr, l.Push(r.Req.Context, a.next.token))
		}
		var err error
		a.held, err = r.serverVersions(a)
		r.pushErr = cmp.Or(r.pushErr, err)
		if err := r.Req.Step("push " + a.name); err != nil {
			return err
		}
	}
	return nil
}

// nextDate returns the date of an account's next JWT, if that is signed now.
func (r *rollout) nextDate(a *account, now time.Time) keydir.Date {
	return keydir.NextDate(r.servers.Roll().Attendance(), now, a.stored.token, a.onServers())
}

// misdated reports whether a JWT that is about to be pushed must be signed again because of a split. Without a split its iat decides
// nothing, and a new signature may need the offline operator key.
func (r *rollout) misdated(a *account, v version) bool {
	attendance := r.servers.Roll().Attendance()
	split := attendance != layout.AllServers || keydir.IsProvisional(v.token)
	return split && len(r.lacking(a)) > 0 && keydir.Misdated(attendance, v.token, a.onServers())
}

// proveInForce adds to the plan the servers that enforce the new version of every account, and fails if any server does not.
func (r *rollout) proveInForce(what, command string) error {
	if err := r.rememberServers(); err != nil {
		return err
	}
	plan := r.Plan()
	var lacking []string
	for _, a := range r.accounts {
		lacking = sorted.Set(lacking, r.lacking(a))
	}
	for _, name := range slices.Sorted(maps.Values(r.servers.Names())) {
		if !slices.Contains(lacking, name) {
			plan.Servers = append(plan.Servers, name)
		} else {
			plan.Warn(apply.Unmet, apply.KindPolicy, plan.Policy, "not applied on "+name)
		}
	}
	again := "run " + command + " again"
	reload := "put the output of " + r.store.nsc("generate config --mem-resolver") + " into its configuration, reload it, and " + again
	notInForce := fmt.Errorf("the store has the %s, but it is not applied on %s", what, strings.Join(lacking, ", "))
	switch {
	case len(lacking) > 0 && errors.Is(r.pushErr, accounts.ErrNoResolver):
		return exit.Refused(notInForce, "only a resolver of type full or cache takes a push; with resolver: MEMORY, "+reload)
	case len(lacking) > 0 && r.pushErr != nil:
		return exit.Refused(fmt.Errorf("%w: %s", notInForce, r.pushErr.Error()), "see the server's log; if it has resolver: MEMORY, "+reload)
	case len(lacking) > 0:
		return exit.Refused(notInForce, again)
	case r.servers == nil && r.Req.Servers > 0:
		return exit.Refused(fmt.Errorf("only 0 of %s answered", textfmt.Count(r.Req.Servers, "server")), again+" with --server")
	}
	err := r.Req.Report(r.servers.Roll().Call(), plan.Pending())
	plan.Counted = err == nil && r.servers != nil
	return err
}

// keepRevoked is for a run that is refused, because another program has pushed an account from another store. That push may have let revoked
// users in again. So it adds the store's revocations to the servers' JWTs, and changes nothing else. Its error names those users.
func (r *rollout) keepRevoked() error {
	var back []string
	restored := !r.Req.PlanOnly
	for _, a := range r.accounts {
		users := r.readmitted(a)
		back = append(back, users...)
		if len(users) > 0 && restored {
			restored = r.pushRevocations(a) == nil
		}
	}
	switch names := apply.Names(sorted.Set(back)); {
	case len(back) == 0:
		return nil
	case restored:
		return fmt.Errorf("the servers had lost the revocations of %s, and only those were pushed again", names)
	default:
		return fmt.Errorf("the servers have lost the revocations of %s, who can log in until apply pushes them again", names)
	}
}

// readmitted names the users whom the store revokes, and a server does not.
func (r *rollout) readmitted(a *account) (names []string) {
	for user, at := range a.stored.Revocations {
		if slices.ContainsFunc(a.versions()[1:], func(v version) bool { return v.Revocations[user] < at }) {
			name := user
			for _, i := range r.Roster.Records() {
				if i.User == user {
					name = cmp.Or(i.Name, name)
				}
			}
			names = append(names, name)
		}
	}
	return names
}

// pushRevocations pushes the servers' latest version of an account with the revocations of all versions.
func (r *rollout) pushRevocations(a *account) error {
	base := slices.MaxFunc(a.versions()[1:], func(x, y version) int { return cmp.Compare(x.IssuedAt, y.IssuedAt) })
	if !isKeyOf(r.operator, base.Issuer) {
		return errors.New("the operator has not signed it")
	}
	var doc keydir.Document
	if err := keydir.Payload(base.token, &doc); err != nil {
		return err
	}
	body, _ := doc["nats"].(map[string]any) // it has been decoded as an account
	body["revocations"] = keydir.Revocations(append(a.onServers(), a.stored.token), r.Req.Now())[base.Subject]
	public := r.operatorKey(a)
	if public == "" {
		return errors.New("the operator's key is offline")
	}
	key, err := r.store.key(public)
	if err != nil {
		return err
	}
	defer key.Wipe()
	token, err := accounts.SignAt(doc, key, r.nextDate(a, r.Req.Now()))
	for _, l := range r.servers.Links() {
		if err == nil {
			err = l.Push(r.Req.Context, token)
		}
	}
	return err
}
