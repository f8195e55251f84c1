package verify

import (
	"cmp"
	"context"
	"slices"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
)

// settings holds one server's callout settings, from the account JWT or from the configuration.
type settings struct {
	jwt.ExternalAuthorization
	where  string
	config *natsconf.Config // nil in operator mode
	block  *natsconf.Node   // the auth_callout block of config
}

func (s *facts) settings(r *Result) (out []settings) {
	if s.Keys.OperatorMode() {
		for _, a := range s.accounts[s.Keys.Callout.Account].read(r) {
			if !a.HasExternalAuthorization() {
				r.fail(hintSetup, "account %s has no auth callout", a.Name)
				continue
			}
			out = append(out, settings{ExternalAuthorization: a.Authorization, where: "account " + a.Name})
		}
		return out
	}
	for _, c := range s.configs.read(r) {
		block := c.Root.Get("authorization", "auth_callout")
		if block == nil {
			r.fail(hintSetup, "the configuration has no auth_callout")
			continue
		}
		out = append(out, settings{jwt.ExternalAuthorization{AuthUsers: texts(block.Get("auth_users")),
			AllowedAccounts: texts(block.Get("allowed_accounts")), XKey: block.Get("xkey").Text()}, block.At.String(), c, block})
	}
	return out
}

func texts(list *natsconf.Node) (out []string) {
	for _, n := range list.Items() {
		out = append(out, n.Text())
	}
	return out
}

func (s *facts) checkKeys(_ context.Context, r *Result) string {
	if s.Keys.Space != s.Rules.Space {
		r.fail(hintSetup, "the keys are for space %s, but the rules are for %s", s.Keys.Space, s.Rules.Space)
	}
	for _, name := range s.Rules.Accounts() {
		if _, ok := s.Keys.Accounts[name]; !ok {
			r.fail(hintSetup, "a rule uses account %s, for which the service has no key", name)
		}
	}
	for _, set := range s.settings(r) {
		if user := calloutkeys.Public(s.Keys.UserSeed); !set.AuthUsers.Contains(user) {
			r.fail(hintSetup, "%s: auth_users lacks the service's user %s", set.where, user)
		}
		if set.config != nil {
			s.configuredKeys(r, set)
			continue
		}
		for _, account := range s.targets() {
			if account != s.Keys.Callout.Account && !set.AllowedAccounts.Contains(account) && !set.AllowedAccounts.Contains(jwt.AnyAccount) {
				r.fail(hintSetup, "%s: allowed_accounts lacks %s, so its logins are refused", set.where, s.label(account))
			}
		}
	}
	if s.Keys.OperatorMode() {
		s.signingKey(r, s.Keys.Callout)
		for _, name := range sorted.Keys(s.Keys.Accounts) {
			s.signingKey(r, s.Keys.Accounts[name])
		}
	}
	return "the servers trust the service's user and signing keys"
}

func (s *facts) configuredKeys(r *Result, set settings) {
	if got, want := set.block.Get("issuer").Text(), calloutkeys.Public(s.Keys.Callout.Seed); got != want {
		r.fail(hintSetup, "%s: issuer is %s, but the service signs with %s", set.where, got, want)
	}
	if got := cmp.Or(set.block.Get("account").Text(), natsconf.GlobalAccount); got != s.Keys.Callout.Account {
		r.fail(hintSetup, "%s: requests go to account %s, but the service is in %s", set.where, got, s.Keys.Callout.Account)
	}
	for _, account := range s.targets() {
		defines := func(n *natsconf.Node) bool { return natsconf.AccountName(n) == account }
		if account != natsconf.GlobalAccount && !slices.ContainsFunc(set.config.Accounts(), defines) {
			r.fail(hintSetup, "the configuration has no account %s, so its logins are refused", account)
		}
	}
}

func (s *facts) signingKey(r *Result, signer calloutkeys.Signer) {
	key := calloutkeys.Public(signer.Seed)
	for _, a := range s.accounts[signer.Account].read(r) {
		if scope, listed := a.SigningKeys.GetScope(key); key != a.Subject && (!listed || scope != nil) {
			r.fail(hintSetup, "account %s does not list %s as a signing key without a scope", a.Name, key)
		}
	}
}

func (s *facts) checkXKey(_ context.Context, r *Result) string {
	want := calloutkeys.Public(s.Keys.Curve)
	for _, set := range s.settings(r) {
		if set.XKey == "" {
			r.fail(hintSetup, "%s: there is no xkey, so requests carry tokens unencrypted and the service refuses them", set.where)
		} else if set.XKey != want {
			r.fail(hintSetup, "%s: requests are encrypted to %s, but the service has %s", set.where, set.XKey, want)
		}
	}
	return "requests are encrypted to the service's key"
}

func (s *facts) checkDelegation(_ context.Context, r *Result) string {
	if !s.Keys.OperatorMode() {
		for _, set := range s.settings(r) {
			s.configuredDelegation(r, set)
		}
		return "no configured user is sent to the callout by accident"
	}
	const hint = "list only the contract's accounts in allowed_accounts, or accept one with --allow KEY"
	for _, set := range s.settings(r) {
		for _, account := range set.AllowedAccounts {
			if account == jwt.AnyAccount {
				r.fail(hint, "%s: allowed_accounts is *, which includes the system account", set.where)
			} else if account != s.Keys.Callout.Account && !slices.Contains(s.targets(), account) && !s.allowed(account) {
				r.fail(hint, "%s: allowed_accounts has %s, which the service does not use", set.where, s.label(account))
			}
		}
	}
	for _, account := range append(s.targets(), s.connected.SystemAccount) {
		for _, a := range s.accounts[account].read(r) {
			if account != s.Keys.Callout.Account && a.HasExternalAuthorization() && !s.allowed(account, a.Name) {
				r.fail("remove authorization from its JWT, or accept it with --allow NAME",
					"account %s has an auth callout of its own, which handles all its logins", a.Name)
			}
		}
	}
	return "the callout reaches only the intended accounts"
}

// configuredDelegation checks allowed_accounts of a configuration file, where it lists the accounts whose users are sent to the callout.
func (s *facts) configuredDelegation(r *Result, set settings) {
	hint := "set allowed_accounts: [" + s.Keys.Callout.Account + "]"
	if len(set.AllowedAccounts) == 0 {
		r.fail(hint, "%s: without allowed_accounts every account is delegated, the system account too", set.where)
	}
	for _, account := range set.AllowedAccounts {
		if account != s.Keys.Callout.Account && !s.allowed(account) {
			r.fail(hint+", or accept the account with --allow NAME",
				"%s: account %s is delegated, so its users' own credentials no longer admit them", set.where, s.label(account))
		}
	}
	for _, u := range set.config.Users() {
		if name := u.ID.Text(); u.Account == "" && !set.AuthUsers.Contains(name) && !s.allowed(name) {
			r.fail("run cotalctl callout provision, which lists it in auth_users, or move the user into an account",
				"%s: user %s is in the global account, which is always delegated", u.At, name)
		}
	}
}
