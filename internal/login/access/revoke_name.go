package access

import (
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
	"github.com/cotalctl/cotalctl/internal/core/apply/calloutsetup"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/login"
)

// reloadTime covers an instance that looks for changed files at its default interval, and waits until they are at rest.
const reloadTime = 5 * time.Second

// listsAsRevoked reports whether a name is revoked in the logins file, because the rules that can admit it require no entry. A profile
// without parameters has one name for all its users, so that is no way to revoke one of them.
func (s *Session) listsAsRevoked(name string) bool {
	rules := slice.Filter(s.Rules.Granting(), func(rule *login.Rule) bool { return rule.CanName(name) })
	return name != "" && len(rules) > 0 && !slices.ContainsFunc(rules, func(rule *login.Rule) bool {
		return len(rule.Must) > 0 || len(rule.Profile.Tags) == 0 || strings.Count(name, ".") < len(rule.Profile.Tags) || !s.Rules.Contract.Policy
	})
}

// revokeByName adds a name to the logins file, waits until every instance of the service refuses it, and drops its connections.
func (s *Session) revokeByName(ctx context.Context, r *Revocation, connected []Identity) error {
	if err := s.connectKicker(ctx); err != nil {
		return err
	}
	if instances, _ := s.instances(ctx); instances.Mute > 0 { // a silent server must not stop the revocation, and is reported below
		return exit.Refused(errors.New("an instance of the callout is of an earlier release, which cannot refuse a name; nothing was changed"),
			"upgrade it, or add a rule with refuse: true to the logins file")
	}
	file, revoked := s.Rules.Files[0], s.Rules.Revoked
	r.Listed = show.Path(file)
	if !slices.Contains(revoked, r.Name) {
		if err := addRevoked(file, r.Name); err != nil {
			return exit.Failed(fmt.Errorf("%s: %w", r.Listed, err), "add the name under revoked: by hand, and run this again")
		}
		revoked = append(slices.Clone(revoked), r.Name)
		if !slices.ContainsFunc(connected, func(h Identity) bool { return h.Name == r.Name }) {
			r.Findings = append(r.Findings, Problem{Reason: "unseen", Detail: "no connection has this name, so it may be misspelt",
				Hint: "if it is right, run this again; otherwise take it out of " + r.Listed})
		}
	}
	if err := s.awaitRefusal(ctx, revoked); err != nil {
		r.miss(Problem{Reason: "callout", Detail: err.Error(), Hint: "give every instance of callout serve this version of " + r.Listed + ", and run it again"})
	}
	s.drop(ctx, r)
	return nil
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

// instances looks at the connections in the callout's account.
func (s *Session) instances(ctx context.Context) (in calloutsetup.Instances, err error) {
	scan := s.scan
	if s.Keys != nil {
		scan.Accounts = []string{s.Keys.Callout.Account}
	} else if callout, err := s.dir.Account(s.Rules.Space, keydir.CalloutAccount); err != nil {
		return in, err
	} else {
		scan.Accounts = []string{callout.Public}
	}
	service, err := evict.New(scan)
	if err != nil {
		return in, err
	}
	all, err := service.Sweep(ctx, nil)
	for _, c := range all {
		in.Add(c.Name, c.IP)
	}
	return in, err
}

func (s *Session) awaitRefusal(ctx context.Context, revoked []string) error {
	limit := retry.Given(ctx, s.Timeout+reloadTime)
	defer retry.Announce(ctx, "the callout to load the logins file", limit)()
	return retry.For(ctx, limit, 250*time.Millisecond, func() (again bool, err error) {
		instances, err := s.instances(ctx)
		switch {
		case err != nil:
			return false, err
		case instances.None():
			return false, errors.New("no instance of the callout is connected, so none has confirmed it")
		case !instances.Refuse(revoked):
			return true, errors.New("an instance of the callout has not loaded the logins file, and may admit the user again")
		}
		return false, nil
	})
}
