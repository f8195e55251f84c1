package access

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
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
		return len(rule.Must) > 0 || len(rule.Profile.Tags) == 0 || !s.Rules.Contract.Policy
	})
}

// revokeByName adds a name to the logins file, waits until every instance of the service refuses it, and drops its connections.
func (s *Session) revokeByName(ctx context.Context, r *Revocation) error {
	if err := s.connectKicker(ctx); err != nil {
		return err
	}
	file, revoked := s.Rules.Files[0], s.Rules.Revoked
	if !slices.Contains(revoked, r.Name) {
		if err := addRevoked(file, r.Name); err != nil {
			return exit.Failed(fmt.Errorf("%s: %w", show.Path(file), err), "add the name under revoked: by hand, and run this again")
		}
		revoked = append(slices.Clone(revoked), r.Name)
	}
	r.Listed = show.Path(file)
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

func (s *Session) awaitRefusal(ctx context.Context, revoked []string) error {
	scan := s.scan
	if s.Keys != nil {
		scan.Accounts = []string{s.Keys.Callout.Account}
	} else if callout, err := s.dir.Account(s.Rules.Space, keydir.CalloutAccount); err != nil {
		return err
	} else {
		scan.Accounts = []string{callout.Public}
	}
	service, err := evict.New(scan)
	if err != nil {
		return err
	}
	limit := retry.Given(ctx, s.Timeout+reloadTime)
	defer retry.Announce(ctx, "the callout to load the logins file", limit)()
	return retry.For(ctx, limit, 250*time.Millisecond, func() (again bool, err error) {
		all, err := service.Sweep(ctx, nil)
		var instances calloutsetup.Instances
		for _, c := range all {
			instances.Add(c.Name, c.IP)
		}
		if err == nil && !instances.Refuse(revoked) {
			return true, errors.New("an instance of the callout has not loaded the logins file, and may admit the user again")
		}
		return false, err
	})
}
