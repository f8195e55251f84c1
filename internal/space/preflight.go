package space

import (
	"fmt"
	"time"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/connect"
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/show"
)

// requireRole makes sure that the contract has a profile for one of the tool's own duties.
func (s *Space) requireRole(role string) error {
	if s.contract.Roles[role] != "" {
		return nil
	}
	return exit.Failed(fmt.Errorf("contract %s gives the role %s to no profile", s.contract.Name, role), "name one under roles: in its contract.yaml")
}

// checkDirMade refuses a server for a directory that is yet to be made: it cannot know the operator, and nothing is to be left behind.
func (s *Space) checkDirMade() error {
	if s.req.Server == "" || s.req.PlanOnly || !isVacant(s.req.Dir) {
		return nil
	}
	return exit.Failed(fmt.Errorf("server %s cannot trust the keys of %s, which are not made yet", connect.Redacted(s.req.Server), show.Path(s.req.Dir)),
		"name its directory with --dir; for a new one, provision the space without --server first, "+
			"and run the server on what cotalctl broker config prints")
}

// checkAccess makes sure of a broker elsewhere before anything is written: that it answers, lets the directory's system credential
// in, and is not too old.
func (s *Space) checkAccess() error {
	if s.broker != nil {
		return nil
	}
	if err := s.requireRole(contract.RolePushClaims); err != nil && s.req.Creds == "" {
		return err
	}
	if err := s.connectSystem(); err != nil {
		return err
	}
	return connect.CheckVersion(s.system.ConnectedServerVersion(), s.contract.Broker.Floor)
}

// maxClockSkew is how far the clock here may be from a server's. What a command signs to work with lives for a minute, and a revocation
// checkConnectSize back what was issued until now: by a clock that is off, the first is refused and the second takes back too little.
const maxClockSkew = 10 * time.Second

// clocksAgree refuses to sign anything for a server whose clock is far from the one here, before the first change.
func clocksAgree(report *doctor.Report) error {
	for _, s := range report.Servers {
		if s.Ahead > maxClockSkew || s.Ahead < -maxClockSkew {
			side := "ahead"
			if s.Ahead < 0 {
				side = "behind"
			}
			return exit.Refused(fmt.Errorf("clock of server %s, got %v %s of the clock here, want at most %v", s.Name, s.Ahead.Abs().Truncate(time.Second), side, maxClockSkew),
				"set the clock that is wrong, by NTP, and run it again: nothing was changed")
		}
	}
	return nil
}
