package space

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/cotalctl/cotalctl/internal/connect"
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/show"
	"github.com/cotalctl/cotalctl/matrix"
)

// duty makes sure that the contract has a profile for one of the tool's own duties.
func (s *Space) duty(role string) error {
	if s.contract.Roles[role] != "" {
		return nil
	}
	return exit.Failed(fmt.Errorf("contract %s gives the role %s to no profile", s.contract.Name, role), "name one under roles: in its contract.yaml")
}

// trustable refuses a server for a directory that is yet to be made: it cannot know the operator, and nothing is to be left behind.
func (s *Space) trustable() error {
	if s.req.Server == "" || s.req.PlanOnly || !isVacant(s.req.Dir) {
		return nil
	}
	return exit.Failed(fmt.Errorf("server %s cannot trust the keys of %s, which are not made yet", connect.Redacted(s.req.Server), show.Path(s.req.Dir)),
		"name its directory with --dir; for a new one, provision the space without --server first, "+
			"and run the server on what cotalctl broker config prints")
}

// greet makes sure of a broker elsewhere before anything is written: that it answers, lets the directory's system credential
// in, and is not too old.
func (s *Space) greet() error {
	if s.broker != nil {
		return nil
	}
	if err := s.duty(contract.RolePushClaims); err != nil && s.req.Creds == "" {
		return err
	}
	if err := s.connectSystem(); err != nil {
		return err
	}
	return connect.CheckVersion(s.system.ConnectedServerVersion(), s.contract.Broker.Floor)
}

// sameContract refuses a contract of another name than the one that the space was provisioned with: its profiles could no
// longer be minted, and what it owns would stay behind. Another edition of the same contract is what an upgrade is, and so is an
// overlay of it; another place of it is recorded. The place where it was is not looked at, for it may be gone.
func (s *Space) sameContract(old Record) error {
	if old.Contract == "" || s.req.Contract == "" {
		return nil
	}
	was := old.named()
	if was == "" { // recorded without a name, by an older release
		c, err := old.contract()
		if err != nil {
			return exit.Failed(err, "its record has no name of it: put it back at that path once, or write the new path into the record")
		}
		was = c.Name
	}
	extended := s.contract.Base != nil && s.contract.Base.Name == was // what the space has is all still there
	if was != s.contract.Name && !extended {
		hint := "a space keeps its contract: provision another space"
		if cut := s.contract.Cutover; cut != nil && cut.From == was {
			hint = "cotalctl cutover plan lists the steps of this change"
		}
		return exit.Refused(fmt.Errorf("contract of space %s, got %q, want %q as provisioned", s.name, s.contract.Name, was), hint)
	}
	return nil
}

// lastingName is a contract's name as other commands will find it, from wherever they are run.
func lastingName(name string) (string, error) {
	if slices.Contains(matrix.EmbeddedNames(), name) {
		return name, nil
	}
	return filepath.Abs(name)
}
