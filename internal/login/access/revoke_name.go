package access

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/broker/evict"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// reloadTime covers an instance that looks for changed files at its default interval, and waits until they are at rest.
const reloadTime = 5 * time.Second

const reasonUnseen = "unseen"

// listsAsRevoked reports whether a name is revoked in the logins file, because the rules that can admit it require no entry. A profile
// without parameters has one name for all its users, so that is no way to revoke one of them.
func (s *Session) listsAsRevoked(name string) bool {
	if _, err := s.calloutAccount(); name == "" || err != nil && !s.Rules.Contract.Policy { // only a callout confirms it
		return false
	}
	return !slices.ContainsFunc(s.rulesFor(name), func(rule *login.Rule) bool {
		_, derived := login.Principal(rule.Profile)
		tags := len(rule.Profile.Tags)
		isShared := tags == 0 || !derived && strings.Count(name, ".") < tags
		return len(rule.Must) > 0 || isShared
	})
}

func (s *Session) rulesFor(name string) []*login.Rule {
	return slice.Filter(s.Rules.Granting(), func(rule *login.Rule) bool { return rule.CanName(name) })
}

// revokeByName adds a name to the logins file, waits until every instance of the service refuses it, and drops its connections.
func (s *Session) revokeByName(ctx context.Context, r *Revocation, connected []Identity) error {
	listed := slices.Contains(s.file.Revoked.Names, r.Name)
	onlyBearers := !slices.ContainsFunc(s.rulesFor(r.Name), func(rule *login.Rule) bool { return rule.Kind != identity.Bearers })
	id, isIdentity := s.readIdentity(r.Name)
	isConnected := slices.ContainsFunc(connected, func(h Identity) bool { return h.who.Is(id) })
	switch {
	case listed:
	case isIdentity && id.Source == "" && !isConnected: // only a bearer that the file lacks has no source
		return exit.Refused(fmt.Errorf("issuer %s has no such bearer; nothing was changed", id.Issuer), checkName)
	case !isIdentity && onlyBearers && !s.isKnown(r.Name, connected):
		return s.errNoRule(r.Name)
	}
	if err := s.connectKicker(ctx); err != nil {
		return err
	}
	if now, _ := s.instances(ctx); now.Mute() { // a silent server must not stop the revocation, and is reported below
		return exit.Refused(errors.New("an instance of the callout is of an earlier release, which cannot refuse a name; nothing was changed"),
			"upgrade it, or add a rule with refuse: true to the logins file")
	}
	r.Listed = show.Path(s.Rules.Files[0])
	s.bind(r, connected, s.closed(ctx), nil)
	revoked := issuer.Revoked{Names: []string{r.Name}, Identities: r.bound}
	if len(r.bound) == 0 && s.isFleeting(r.Name) {
		r.Findings = append(r.Findings, Problem{Reason: "fleeting_name", Detail: "each login gets a new name, so this one refuses nobody",
			Hint: "revoke the identity as ISSUER/SUBJECT, which cotalctl login list shows"})
	}
	if listed {
		s.listIdentities(r)
	} else {
		if err := s.addRevoked(revoked); err != nil {
			return exit.Failed(fmt.Errorf("%s: %w", r.Listed, err), "add the name under revoked: by hand, and run this again")
		}
		r.identitiesIn = r.Listed
	}
	r.Dropped += s.dropSeen(ctx, slice.Filter(connected, r.denies))
	unconfirmed := s.awaitRefusal(ctx, r)
	s.drop(ctx, r)
	_, late := s.checkRefusal(ctx, r) // more servers may have answered since
	if err := cmp.Or(unconfirmed, late); err != nil {
		r.missCallout(err, r.Listed)
	}
	if !listed && r.Dropped == 0 && !r.isSeen && !s.brokers.Roll().HasGaps() {
		r.Findings = append(r.Findings, Problem{Reason: reasonUnseen, Detail: "no connection has this name, so it may be misspelt",
			Hint: "if it is right, run this again; otherwise take its lines out of " + r.Listed})
	} else {
		s.recordRevoked(ctx, revoked, nil)
	}
	return nil
}

func (r *Revocation) missCallout(err error, file string) {
	r.miss(Problem{Reason: "callout", Detail: err.Error(), Hint: "give every instance of callout serve this version of " + file + ", and run it again"})
}

// instances compares those of the service with the logins file. It reads that again, because another revocation may have added to it.
func (s *Session) instances(ctx context.Context) (none issuer.Result, err error) {
	if text, err := issuer.ReadFile(s.Rules.Files[0]); err == nil { // a pipe is as it was read
		if s.file, err = issuer.ReadLogins(s.Rules.Files[0], text); err != nil {
			return none, err
		}
	}
	account, err := s.calloutAccount()
	if err != nil {
		return none, err
	}
	all, err := s.sweep(ctx, account)
	conns := slice.Map(all, func(c evict.Conn) census.Connection { return census.Connection{Client: c.Name, IP: c.IP} })
	return issuer.Expected{Logins: &s.file, Now: s.Now()}.Compare(conns), err
}

func (s *Session) calloutAccount() (string, error) {
	if s.Keys != nil {
		return s.Keys.Callout.Account, nil
	}
	callout, err := s.dir.Account(s.Rules.Space, keydir.CalloutAccount)
	if err != nil {
		return "", err
	}
	return callout.Public, nil
}

// lagging returns an error if an instance has other files.
func lagging(instances issuer.Result) error {
	if behind := instances.Of(issuer.Lags); len(behind) > 0 {
		return errors.New("an instance of the callout has not loaded the logins file, and may admit the user again: " + behind[0].Text)
	}
	return nil
}

// checkRefusal fails unless every instance refuses the user. again says that waiting may help.
func (s *Session) checkRefusal(ctx context.Context, r *Revocation) (again bool, err error) {
	instances, err := s.instances(ctx)
	switch {
	case err != nil:
		return false, err
	case r.Listed != "" && !slices.Contains(s.file.Revoked.Names, r.Name):
		return false, errors.New("another program has taken the name out of the logins file")
	case instances.Instances == 0:
		return false, errors.New("no instance of the callout is connected, so none has confirmed it")
	case instances.Mute():
		return true, errors.New("an instance of the callout does not say which names it refuses")
	case r.hasOtherName && r.identitiesIn == "":
		return false, errors.New("the logins file lacks the identity, and the name alone does not refuse the user")
	case r.hasOtherName && instances.Lacking > 0:
		return true, errors.New("an instance of the callout does not refuse the identity, and the name alone does not refuse the user")
	}
	return true, lagging(instances)
}

func (s *Session) awaitRefusal(ctx context.Context, r *Revocation) error {
	limit := retry.Given(ctx, s.Timeout+reloadTime)
	defer retry.Announce(ctx, "the callout to load the logins file", limit)()
	return retry.For(ctx, limit, 250*time.Millisecond, func() (bool, error) { return s.checkRefusal(ctx, r) })
}
