package access

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/broker/evict"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/base/yamledit"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// reloadTime covers an instance that looks for changed files at its default interval, and waits until they are at rest.
const reloadTime = 5 * time.Second

// listsAsRevoked reports whether a name is revoked in the logins file, because the rules that can admit it require no entry. A profile
// without parameters has one name for all its users, so that is no way to revoke one of them.
func (s *Session) listsAsRevoked(name string) bool {
	return name != "" && !slices.ContainsFunc(s.rulesFor(name), func(rule *login.Rule) bool {
		return len(rule.Must) > 0 || len(rule.Profile.Tags) == 0 || strings.Count(name, ".") < len(rule.Profile.Tags) || !s.Rules.Contract.Policy
	})
}

func (s *Session) rulesFor(name string) []*login.Rule {
	return slice.Filter(s.Rules.Granting(), func(rule *login.Rule) bool { return rule.CanName(name) })
}

// revokeByName adds a name to the logins file, waits until every instance of the service refuses it, and drops its connections.
func (s *Session) revokeByName(ctx context.Context, r *Revocation, connected []Identity) error {
	listed := slices.Contains(s.file.Names, r.Name)
	onlyBearers := !slices.ContainsFunc(s.rulesFor(r.Name), func(rule *login.Rule) bool { return rule.Kind != identity.Bearers })
	if onlyBearers && !listed && !s.isKnown(r.Name, connected) {
		return s.errNoRule(r.Name)
	}
	if err := s.connectKicker(ctx); err != nil {
		return err
	}
	if now, _ := s.instances(ctx); now.Mute() { // a silent server must not stop the revocation, and is reported below
		return exit.Refused(errors.New("an instance of the callout is of an earlier release, which cannot refuse a name; nothing was changed"),
			"upgrade it, or add a rule with refuse: true to the logins file")
	}
	file := s.Rules.Files[0]
	r.Listed = show.Path(file)
	if !listed {
		if err := addRevoked(file, r.Name); err != nil {
			return exit.Failed(fmt.Errorf("%s: %w", r.Listed, err), "add the name under revoked: by hand, and run this again")
		}
	}
	r.Dropped += s.dropSeen(ctx, slice.Filter(connected, r.denies))
	unconfirmed := s.awaitRefusal(ctx, r.Name)
	s.drop(ctx, r)
	_, late := s.checkRefusal(ctx, r.Name) // more servers may have answered since
	if err := cmp.Or(unconfirmed, late); err != nil {
		r.missCallout(err, r.Listed)
	}
	if !listed && r.Dropped == 0 && !hasLogin(connected, r.Name) && !s.brokers.Roll().HasGaps() {
		r.Findings = append(r.Findings, Problem{Reason: "unseen", Detail: "no connection has this name, so it may be misspelt",
			Hint: "if it is right, run this again; otherwise take it out of " + r.Listed})
	} else if s.Records != nil {
		if err := issuer.RememberRevoked(ctx, *s.Records, r.Name); err != nil {
			fmt.Fprintf(s.Env.Notes, "cotalctl: warning: the revocation is not in the records, so the doctor would miss a logins file that lacks it; "+
				"run this again: %s\n", err)
		}
	}
	return nil
}

func (r *Revocation) missCallout(err error, file string) {
	r.miss(Problem{Reason: "callout", Detail: err.Error(), Hint: "give every instance of callout serve this version of " + file + ", and run it again"})
}

func addRevoked(file, name string) error {
	old, err := source.ReadFile(file)
	if err != nil {
		return err
	}
	next, err := yamledit.Append(old, []string{"revoked"}, strconv.Quote(name))
	if err != nil {
		return err
	}
	return yamledit.Save(file, old, next)
}

// instances compares those of the service with the logins file. It reads that again, because another revocation may have added to it.
func (s *Session) instances(ctx context.Context) (none issuer.Result, err error) {
	if text, err := source.ReadFile(s.Rules.Files[0]); err == nil { // a pipe is as it was read
		if s.file, err = issuer.ReadLogins(s.Rules.Files[0], text); err != nil {
			return none, err
		}
	}
	var account string
	if s.Keys != nil {
		account = s.Keys.Callout.Account
	} else if callout, err := s.dir.Account(s.Rules.Space, keydir.CalloutAccount); err != nil {
		return none, err
	} else {
		account = callout.Public
	}
	all, err := s.sweep(ctx, account)
	conns := slice.Map(all, func(c evict.Conn) census.Connection { return census.Connection{Client: c.Name, IP: c.IP} })
	return issuer.Expected{Logins: &s.file, Now: s.Now()}.Compare(conns), err
}

// lagging returns an error if an instance has other files.
func lagging(instances issuer.Result) error {
	if behind := instances.Of(issuer.Lags); len(behind) > 0 {
		return errors.New("an instance of the callout has not loaded the logins file, and may admit the user again: " + behind[0].Text)
	}
	return nil
}

// checkRefusal fails unless every instance refuses a name. again says that waiting may help.
func (s *Session) checkRefusal(ctx context.Context, name string) (again bool, err error) {
	instances, err := s.instances(ctx)
	switch {
	case err != nil:
		return false, err
	case !slices.Contains(s.file.Names, name):
		return false, errors.New("another program has taken the name out of the logins file")
	case instances.Instances == 0:
		return false, errors.New("no instance of the callout is connected, so none has confirmed it")
	case instances.Mute():
		return true, errors.New("an instance of the callout does not say which names it refuses")
	}
	return true, lagging(instances)
}

func (s *Session) awaitRefusal(ctx context.Context, name string) error {
	limit := retry.Given(ctx, s.Timeout+reloadTime)
	defer retry.Announce(ctx, "the callout to load the logins file", limit)()
	return retry.For(ctx, limit, 250*time.Millisecond, func() (bool, error) { return s.checkRefusal(ctx, name) })
}
