package verify

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/nats/census"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
)

const requestSubject jwt.Subject = "$SYS.REQ.USER.AUTH"

// minted reports whether the callout admitted a connection. Only such a connection has an issuer but shows neither a JWT nor a user key.
// Tags cannot be used to tell, because older servers drop them.
func (s *facts) minted(c census.Connection) bool {
	if c.Issuer == "" || c.JWT != "" || nkeys.IsValidPublicUserKey(c.User) {
		return false
	}
	return !s.Keys.OperatorMode() || s.issuers[c.Issuer]
}

func (s *facts) checkBypass(_ context.Context, r *Result) string {
	logins, accepted := 0, 0
	for _, account := range s.targets() {
		static := map[string]int{}
		for _, c := range s.connections[account].read(r) {
			switch names := namesOf(c); {
			case s.minted(c):
				logins++
			case s.isReader(c):
			case s.allowed(names...) || s.allowed(c.Tags...):
				accepted++
			default:
				static[cmp.Or(names...)]++
			}
		}
		for _, name := range sorted.Keys(static) {
			r.fail("move the client to the callout and revoke its credential, or accept it with --allow NAME or --allow profile:NAME",
				"user %q is in account %s without the callout (connections: %d)", name, s.label(account), static[name])
		}
	}
	for _, set := range s.settings(r) {
		s.exemptUsers(r, set)
	}
	return fmt.Sprintf("connections through the callout: %d, accepted with --allow: %d, others: 0", logins, accepted)
}

// isReader reports whether a connection has a JWT of the profile with which the service reads required rows.
func (s *facts) isReader(c census.Connection) bool {
	return s.Rules != nil && s.Rules.Reader != nil && slices.Contains(c.Tags, "profile:"+s.Rules.Reader.Profile.Name)
}

// namesOf returns a connection's names. It prefers the signed JWT to the user name that the client sent.
func namesOf(c census.Connection) []string {
	if u, err := jwt.DecodeUserClaims(c.JWT); err == nil && u.Issuer == c.Issuer {
		return []string{u.Name, u.Subject}
	}
	return []string{c.User}
}

// exemptUsers finds the settings that let a client in without the callout, connected or not.
func (s *facts) exemptUsers(r *Result, set settings) {
	const hint = "remove the setting, or accept the user with --allow NAME"
	for _, user := range set.AuthUsers {
		if user != calloutkeys.Public(s.Keys.UserSeed) && !s.allowed(user) && !s.unrelated(set, user) {
			r.fail("accept the user with --allow NAME, or give its client a token and then remove the user",
				"%s: auth_users exempts %s, which is not the service", set.where, user)
		}
	}
	if set.config == nil || len(set.AllowedAccounts) == 0 {
		return
	}
	for _, path := range [][]string{{"no_auth_user"}, {"websocket", "no_auth_user"}, {"mqtt", "no_auth_user"}} {
		n := set.config.Root.Get(path...)
		for _, u := range set.config.Users() {
			if n != nil && u.ID.Text() == n.Text() && u.Account != "" && !set.AllowedAccounts.Contains(u.Account) && !s.allowed(n.Text()) {
				r.fail(hint, "%s: no_auth_user admits clients without credentials to account %s as %s", n.At, u.Account, n.Text())
			}
		}
	}
}

// unrelated reports whether a configured user is in an account that is not meant to use the callout.
// This matters for leaf nodes and for users of the global account, which can bypass the callout only through auth_users.
func (s *facts) unrelated(set settings, user string) bool {
	if set.config == nil || len(set.AllowedAccounts) == 0 {
		return false
	}
	var accounts []string
	for _, u := range set.config.Users() {
		if u.ID.Text() == user {
			accounts = append(accounts, cmp.Or(u.Account, natsconf.GlobalAccount))
		}
	}
	for _, listener := range []string{"websocket", "mqtt"} {
		if set.config.Root.Get(listener, "authorization", "user").Text() == user {
			accounts = append(accounts, natsconf.GlobalAccount)
		}
	}
	return len(accounts) > 0 && !slices.ContainsFunc(accounts, func(a string) bool {
		return a == s.Keys.Callout.Account || set.AllowedAccounts.Contains(a) || slices.Contains(s.targets(), a)
	})
}

// listeners counts the subscriptions that receive the servers' callout requests, by queue group; "" means no queue group.
func (s *facts) listeners(r *Result) (groups map[string]int, total int) {
	groups = map[string]int{}
	for _, c := range s.connections[s.Keys.Callout.Account].read(r) {
		for _, sub := range c.Subscriptions {
			if requestSubject.IsContainedIn(jwt.Subject(sub.Subject)) && !s.minted(c) {
				groups[sub.Queue]++
				total++
			}
		}
	}
	return groups, total
}

func (s *facts) checkQueueGroup(_ context.Context, r *Result) string {
	const hint = "stop the other service: each gets every request, and the first answer decides"
	groups, total := s.listeners(r)
	if total == 0 && r.Status == Pass {
		return r.skip("nothing is subscribed")
	}
	if groups[""] > 0 {
		r.fail(hint, "%d of %d subscriptions to %s are in no queue group", groups[""], total, requestSubject)
	}
	delete(groups, "")
	names := strings.Join(sorted.Keys(groups), ", ")
	if len(groups) > 1 {
		r.fail(hint, "%d queue groups get the requests: %s", len(groups), names)
	}
	return fmt.Sprintf("%s is the only one (instances: %d)", names, total)
}
