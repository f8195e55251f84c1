package space

import (
	"fmt"
	"time"

	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// BeginUnrecordedPeriod records that the directory does not know which credentials were issued since a time, as after a restore.
// Package keydir calls such a period a Gap. It stays open until every credential from that time has expired.
func BeginUnrecordedPeriod(s *Space, since time.Time) error {
	now := s.Env.Now()
	var longest time.Duration // the longest lifetime of a credential
	for _, p := range s.Contract.Profiles {
		if !record.MintedWithDirectory(s.Contract, s.Topology, p) { // skip the system credentials
			longest = max(longest, p.Lifetime.Max, p.Lifetime.Default)
		}
	}
	return editUnrecordedPeriod(s, func(period *keydir.Gap) {
		if !period.Open(now) || since.Unix() < period.From {
			period.From = since.Unix()
		}
		period.To = now.Unix()
		period.Until = max(period.Until, now.Add(longest).Unix())
		fmt.Fprintf(s.Env.Notes, "cotalctl: warning: space %s: %s; see cotalctl explain backup#clean-up-after-a-restore\n",
			s.Name, condition.DescribeUnrecorded(*period))
	})
}

func editUnrecordedPeriod(s *Space, change func(*keydir.Gap)) error {
	return s.Update(func(accounts.Locked) error { return s.Dir.EditGap(s.Name, change) })
}

// EndUnrecordedPeriod closes the period after all users of the space's accounts were revoked. It also removes a policy's keys from the system
// account and pushes that account, because revoking "*" there would revoke the directory's own credentials. secretsToo also revokes the
// secrets that agents present to the plane to get credentials: the plane accepts only those that it has derived from the current Gap.Ended.
func EndUnrecordedPeriod(s *Space, secretsToo bool) error {
	// From now on, the directory again has a record of every valid credential.
	if err := s.Update(func(accounts.Locked) error { return s.Dir.BeginIssued(s.Name) }); err != nil {
		return err
	}
	recorded, err := s.Dir.Gap(s.Name)
	if err != nil {
		return err
	}
	if !recorded.Open(s.Env.Now()) && !secretsToo {
		return nil
	}
	e, err := s.EditSystem()
	if err != nil {
		return err
	}
	rolePrefix := record.SystemRole(s.Name, "")
	for _, version := range e.Versions { // the system account as the directory has it, and as each server has it
		for role, scope := range keydir.ScopesByRole(version, rolePrefix) {
			e.next.SigningKeys.Remove(scope.Key) // e.next is the account that Apply stores and pushes
			e.Actions = append(e.Actions, SystemKeyAction(role, provision.Delete))
		}
	}
	if err := e.Check(); err != nil {
		return err
	}
	if err := e.Apply(); err != nil {
		return err
	}
	if len(e.Actions) > 0 {
		fmt.Fprintln(s.Env.Notes, "cotalctl: note: the policy's keys in the system account are removed: apply the policy, and mint their users again")
	}
	return editUnrecordedPeriod(s, func(period *keydir.Gap) {
		*period = keydir.Gap{Ended: period.Ended} // Ended is not the period's end, but the time at which the secrets were last revoked
		if secretsToo {
			period.Ended = s.Env.Now().Unix()
		}
	})
}
