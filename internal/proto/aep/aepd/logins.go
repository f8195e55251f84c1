package aepd

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	aeplogin "github.com/cotalctl/cotalctl/broker/aep/login"
	"github.com/cotalctl/cotalctl/internal/base/daemon"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/login/live"
	"github.com/cotalctl/cotalctl/internal/login/rows"
	"github.com/cotalctl/cotalctl/wire/aep"
)

func (i *Instance) openLogins() (err error) {
	i.rules, err = live.New(live.Config{Load: i.config.Load, Check: i.check, Reloaded: i.reloaded, Log: i.log})
	if err != nil {
		return err
	}
	i.onStop(i.rules.Close)
	i.Space = aep.Space(i.rules.Current().Space)
	c := aeplogin.Config{Bearer: i.bearer, Dial: i.dial, Logger: i.log,
		Count: func(result string) { i.metrics.admissions.WithLabelValues(result).Inc() }}
	if i.config.Anonymous != "" {
		c.Anonymous = i.anonymous
	}
	i.Logins = aeplogin.New(c)
	i.onStop(i.Logins.Close)
	return nil
}

// check refuses rules that this instance cannot apply. It does not use the broker, so that an outage cannot delay a revocation in the file.
func (i *Instance) check(old, next *login.Rules) error {
	if err := CheckContract(next.Contract); err != nil {
		return err
	}
	if old != nil && old.Space != next.Space {
		return fmt.Errorf("the changed logins file is for space %s, but the instance serves %s", next.Space, old.Space)
	}
	for _, rule := range next.Granting() {
		if rule.Params["party"] == nil {
			return exit.Failed(fmt.Errorf("%s: rule %s sets no party", rule.Pos, rule.ID),
				"choose the profile emitter, consumer or controller")
		}
	}
	for _, account := range append(next.Accounts(), "main", "ledger") {
		if _, err := i.config.Signers(next, account); err != nil {
			return err
		}
	}
	if _, ok := FindBearer(next, i.config.Anonymous); old == nil && i.config.Anonymous != "" && !ok {
		return exit.Usage(fmt.Errorf("--anonymous: the logins file has no bearer %q", i.config.Anonymous), "cotalctl aep login list")
	}
	return nil
}

// CheckContract refuses a contract that is neither [Contract] nor derived from it.
func CheckContract(c *contract.Contract) error {
	if c.Profiles["relay"] == nil || c.Profiles[readerProfile] == nil || c.Grammars["party"] == nil {
		return exit.Refused(fmt.Errorf("the logins are for contract %s, not %s", c.Name, Contract), "name another logins file, or run it in another folder")
	}
	return nil
}

func (i *Instance) reloaded(err error) {
	if i.metrics.stale.Set(daemon.Bit(err != nil)); err == nil {
		i.Logins.Review()
	}
}

// connection fakes the CONNECT of a NATS client, with a user name as its inbox id, so that the logins file also works for an auth callout.
func connection(userKey string) login.Connection {
	return login.Connection{UserKey: userKey, User: strings.ToLower(userKey)}
}

func (i *Instance) bearer(token string) aeplogin.Decide {
	presented := identity.Presented{Token: token}
	return func(ctx context.Context, userKey string) (aeplogin.Grant, error) {
		d, err := i.rules.Decide(ctx, presented, connection(userKey))
		if err != nil {
			return aeplogin.Grant{}, classified(err, token)
		}
		g := i.grant(d)
		if d.Rule.Kind == identity.Bearers {
			g.Mark = markOf(sha256.Sum256([]byte(token)))
		}
		g.Holds = func(ctx context.Context) error { return classified(i.rules.Match(ctx, presented), token) }
		return g, nil
	}
}

// commandTypes are denied to the anonymous login: "control (any): authentication REQUIRED unconditionally" (§8.1).
var commandTypes = []string{"control.attention.respond", "control.cancel", "control.pause", "control.resume", "x.*.control.>"}

func (i *Instance) anonymous(_ context.Context, userKey string) (aeplogin.Grant, error) {
	rules := i.rules.Current()
	who, ok := FindBearer(rules, i.config.Anonymous)
	if !ok {
		return aeplogin.Grant{}, fmt.Errorf("%w: the logins file has no bearer %s any more", aeplogin.ErrRefused, i.config.Anonymous)
	}
	d, err := live.DecideFor(rules, who, connection(userKey))
	if err != nil {
		return aeplogin.Grant{}, classified(err)
	}
	g := i.grant(d)
	denied := slices.Clone(g.Permissions.Pub.Deny)
	for _, command := range commandTypes {
		denied = append(denied, "aep.*.ev.*.*.*.*."+command)
	}
	g.Permissions.Pub.Deny = denied
	return g, nil
}

// FindBearer returns the identity of the first static token with the given name.
func FindBearer(rules *login.Rules, name string) (identity.Identity, bool) {
	for _, issuer := range rules.Issuers {
		for _, b := range issuer.Bearers {
			if b.Name == name {
				return b.Identity(issuer.Name), true
			}
		}
	}
	return identity.Identity{}, false
}

// own returns the function that decides the permissions of one of the instance's own connections.
func (i *Instance) own(profile, account string) aeplogin.Decide {
	return func(_ context.Context, userKey string) (aeplogin.Grant, error) {
		rules := i.rules.Current()
		rule := &login.Rule{ID: profile, Profile: rules.Contract.Profiles[profile], Account: account}
		if rule.Profile == nil {
			return aeplogin.Grant{}, errors.New("the contract has no profile " + profile)
		}
		g, err := rules.Apply(rule, nil, login.Connection{UserKey: userKey})
		if err != nil {
			return aeplogin.Grant{}, err
		}
		g.TTL = rule.Longest()
		return i.grant(live.Decision{Grant: &g, UserKey: userKey, At: time.Now()}), nil
	}
}

func (i *Instance) grant(d live.Decision) aeplogin.Grant {
	party, _ := d.Params["party"].(string)
	if party != "" {
		d.Tags = append(slices.Clip(d.Tags), login.HeldTag)
	}
	sign := func(ctx context.Context) (string, time.Time, error) {
		signer, err := i.config.Signers(i.rules.Current(), d.Account)
		if err != nil {
			return "", time.Time{}, err
		}
		user, err := d.Mint(ctx, i.rows, signer)
		if err != nil {
			return "", time.Time{}, classified(err)
		}
		return user.JWT, time.Unix(user.Expires, 0), nil
	}
	return aeplogin.Grant{Name: d.Name, Party: party, Permissions: d.Set.JWT(), Inbox: d.Inbox, Sign: sign}
}

// undecided lists the reasons that mean a temporary failure, not a bad token.
var undecided = []string{identity.KeysUnavailable, rows.Unavailable, rows.Shape}

// classified wraps a final refusal in aeplogin.ErrRefused, and removes secrets from the text of any refusal.
func classified(err error, secrets ...string) error {
	refusal, ok := errors.AsType[*identity.Refusal](err)
	if !ok {
		return err
	}
	text := live.ForLog(refusal.Error()+"; hint: "+refusal.Hint, secrets...)
	if slices.Contains(undecided, refusal.Reason) {
		return errors.New(text)
	}
	return fmt.Errorf("%w: %s", aeplogin.ErrRefused, text)
}
