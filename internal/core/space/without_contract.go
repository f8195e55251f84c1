package space

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// checkAccountsDeclared keeps a command from missing an account because the contract's file is not the one that was provisioned. A revocation
// then goes on without the contract.
func (s *Space) checkAccountsDeclared() error {
	stored, err := s.dir.AccountIDs(s.name)
	if err != nil || s.unread {
		return err
	}
	declared := map[string]bool{"": true, keydir.CalloutAccount: true}
	for _, name := range s.topology.Accounts[1:] {
		declared[name] = true
	}
	unmade := slices.DeleteFunc(slices.Clone(s.topology.Accounts[1:]), func(name string) bool { return slices.Contains(stored, name) })
	missed := slices.DeleteFunc(stored, func(id string) bool { return declared[id] })
	if s.applied() { // see [Rollout.keepAccounts]
		s.keepEmpty(missed)
		missed = nil
	}
	switch {
	case len(missed) > 0:
		err = fmt.Errorf("space %s has the account %s, which contract %s lacks", s.name, slices.Min(missed), s.contract.Name)
	case len(unmade) > 0 && s.req.Unread: // other commands say themselves that it must be provisioned
		err = fmt.Errorf("contract %s has the account %s, which space %s lacks", s.contract.Name, unmade[0], s.name)
	default:
		return nil
	}
	if s.req.Unread {
		return s.useWithoutContract(err)
	}
	return exit.Refused(err, "use the version of the contract that was provisioned")
}

// keepEmpty adds accounts that were removed from the space's policy.
func (s *Space) keepEmpty(accounts []string) {
	s.contract = contract.WithEmptyAccounts(s.contract, accounts)
	s.topology, _ = s.contract.Topology("")
}

// useWithoutContract lets a revocation proceed although the contract fails to load, for example because it is being edited. The accounts
// are read from the directory and keep their current claims. System credentials are found by their permissions.
func (s *Space) useWithoutContract(cause error) error {
	ids, err := s.dir.AccountIDs(s.name)
	if err != nil {
		return err
	}
	ids = slices.DeleteFunc(ids, func(id string) bool { return s.info.Callout && id == keydir.CalloutAccount })
	c := &contract.Contract{Name: s.info.Contract, Roles: map[string]string{}}
	slices.Sort(ids) // the first account sorts first, as "": its name in the contract is not recorded
	t := &contract.Topology{Name: s.info.Topology, Accounts: ids}
	for role := range roleSubjects {
		if c.Roles[role], err = credsForRole(s.dir, role); err != nil {
			return exit.Failed(err, "fix the contract of the space")
		}
	}
	s.contract, s.topology, s.unread = c, t, true
	reason, _, _ := strings.Cut(cause.Error(), "\n")
	fmt.Fprintf(s.env.Notes, "cotalctl: note: the contract of space %s cannot be loaded, so nothing else in its accounts changes: %s\n", s.name, reason)
	return nil
}
