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

// BeginUnrecordedPeriod records that the directory does not know what was issued since a time.
func BeginUnrecordedPeriod(s *Space, since time.Time) error {
	now, longest := s.Env.Now(), time.Duration(0)
	for _, p := range s.Contract.Profiles {
		if !record.MintedWithDirectory(s.Contract, s.Topology, p) {
			longest = max(longest, p.Lifetime.Max, p.Lifetime.Default)
		}
	}
	return editUnrecordedPeriod(s, func(g *keydir.Gap) {
		if !g.Open(now) || since.Unix() < g.From {
			g.From = since.Unix()
		}
		g.To, g.Until = now.Unix(), max(g.Until, now.Add(longest).Unix())
		fmt.Fprintf(s.Env.Notes, "cotalctl: warning: space %s: %s; see cotalctl explain backup#clean-up-after-a-restore\n", s.Name, condition.DescribeUnrecorded(*g))
	})
}

func editUnrecordedPeriod(s *Space, change func(*keydir.Gap)) error {
	return s.Update(func(accounts.Locked) error { return s.Dir.EditGap(s.Name, change) })
}

// EndUnrecordedPeriod follows the revocation of all users in the space's accounts. A policy's users in the system account end with their keys, because
// "*" would revoke the directory's own credentials there.
func EndUnrecordedPeriod(s *Space, secretsToo bool) error {
	if err := s.Update(func(accounts.Locked) error { return s.Dir.BeginIssued(s.Name) }); err != nil {
		return err
	}
	if g, err := s.Dir.Gap(s.Name); err != nil || !g.Open(s.Env.Now()) && !secretsToo {
		return err
	}
	e, err := s.EditSystem()
	if err != nil {
		return err
	}
	for _, held := range e.Versions {
		for role, scope := range keydir.ScopesByRole(held, record.SystemRole(s.Name, "")) {
			e.next.SigningKeys.Remove(scope.Key)
			e.Actions = append(e.Actions, SystemKeyAction(role, provision.Delete))
		}
	}
	if err := e.Check(); err != nil {
		return err
	} else if err := e.Apply(); err != nil {
		return err
	} else if len(e.Actions) > 0 {
		fmt.Fprintln(s.Env.Notes, "cotalctl: note: the policy's keys in the system account are removed: apply the policy, and mint their users again")
	}
	return editUnrecordedPeriod(s, func(g *keydir.Gap) {
		if *g = (keydir.Gap{Ended: g.Ended}); secretsToo {
			g.Ended = s.Env.Now().Unix()
		}
	})
}
