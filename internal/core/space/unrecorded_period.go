package space

import (
	"fmt"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// CheckGap fails while credentials that the directory has no record of may be valid, as after a restore. A command that revokes by name
// calls it after its work. done says what that command has achieved.
func CheckGap(d *keydir.Dir, space string, now time.Time, done string) error {
	g, err := d.Gap(space)
	if err != nil || !g.Open(now) {
		return err
	}
	return exit.Refused(fmt.Errorf("%s, but %s", done, DescribeGap(g)),
		`revoke each such file with cotalctl revoke FILE; or end all credentials of the space with cotalctl revoke "*", and issue them again`)
}

func DescribeGap(g keydir.Gap) string {
	stamp := func(at int64) string { return textfmt.Stamp(time.Unix(at, 0)) }
	return fmt.Sprintf("credentials that were issued between %s and %s are not on record, and may work until %s",
		stamp(g.From), stamp(g.To), stamp(g.Until))
}

// BeginUnrecordedPeriod records that the directory does not know what was issued since a time.
func (s *Space) BeginUnrecordedPeriod(since time.Time) error {
	now, longest := s.Env.Now(), time.Duration(0)
	for _, p := range s.Contract.Profiles {
		if !record.MintedWithDirectory(s.Contract, s.Topology, p) {
			longest = max(longest, p.Lifetime.Max, p.Lifetime.Default)
		}
	}
	return s.editGap(func(g *keydir.Gap) {
		if !g.Open(now) || since.Unix() < g.From {
			g.From = since.Unix()
		}
		g.To, g.Until = now.Unix(), max(g.Until, now.Add(longest).Unix())
		fmt.Fprintf(s.Env.Notes, "cotalctl: warning: space %s: %s; see cotalctl explain backup#clean-up-after-a-restore\n", s.Name, DescribeGap(*g))
	})
}

func (s *Space) editGap(change func(*keydir.Gap)) error {
	return s.Update(func(accounts.Locked) error { return s.Dir.EditGap(s.Name, change) })
}

// EndUnrecordedPeriod follows the revocation of all users in the space's accounts. A policy's users in the system account end with their keys, because
// "*" would revoke the directory's own credentials there.
func (s *Space) EndUnrecordedPeriod(secretsToo bool) error {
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
	if err := s.CheckSystem(e); err != nil {
		return err
	} else if err := s.ApplySystem(e); err != nil {
		return err
	} else if len(e.Actions) > 0 {
		fmt.Fprintln(s.Env.Notes, "cotalctl: note: the policy's keys in the system account are removed: apply the policy, and mint their users again")
	}
	return s.editGap(func(g *keydir.Gap) {
		if *g = (keydir.Gap{Ended: g.Ended}); secretsToo {
			g.Ended = s.Env.Now().Unix()
		}
	})
}

// CheckCurrent fails with [keydir.ErrSuperseded] if another copy of the directory has changed one of the space's accounts.
func (s *Space) CheckCurrent() error {
	for _, name := range s.Topology.Accounts {
		a, held, err := s.AccountWithServerJWTs(name)
		if err == nil {
			err = s.Dir.CheckCurrent(a, held)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// AccountWithServerJWTs returns an account and the servers' JWTs of it.
func (s *Space) AccountWithServerJWTs(name string) (*keydir.Account, []string, error) {
	a, err := s.Account(name)
	if err != nil {
		return nil, nil, err
	}
	held, err := s.Servers.JWTsOf(a.Public)
	return a, held, err
}
