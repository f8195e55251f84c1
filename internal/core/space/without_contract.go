package space

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// checkAccountsDeclared fails if the directory has an account that the contract lacks, because the command would miss that account. In a space
// that apply manages, it adds such accounts to the loaded contract instead. A command that can do without the contract, such as a revocation,
// continues without it if the accounts differ in either direction.
func (s *Space) checkAccountsDeclared() error {
	stored, err := s.Dir.AccountIDs(s.Name)
	if err != nil || s.WithoutContract {
		return err
	}
	contractOptional := s.Request.Unread
	declared := map[string]bool{"": true, keydir.CalloutAccount: true} // the directory stores the contract's first account as ""
	for _, name := range s.Topology.Accounts[1:] {
		declared[name] = true
	}
	notCreated := slices.DeleteFunc(slices.Clone(s.Topology.Accounts[1:]), func(name string) bool { return slices.Contains(stored, name) })
	undeclared := slices.DeleteFunc(stored, func(id string) bool { return declared[id] })
	if s.ManagedByApply() { // apply keeps the accounts that a policy has dropped
		s.KeepEmpty(undeclared)
		undeclared = nil
	}
	switch {
	case len(undeclared) > 0:
		err = fmt.Errorf("space %s has the account %s, which contract %s lacks", s.Name, slices.Min(undeclared), s.Contract.Name)
	case len(notCreated) > 0 && contractOptional: // other commands report this themselves, and ask for provisioning
		err = fmt.Errorf("contract %s has the account %s, which space %s lacks", s.Contract.Name, notCreated[0], s.Name)
	default:
		return nil
	}
	if contractOptional {
		return s.useWithoutContract(err)
	}
	return exit.Refused(err, "use the version of the contract that was provisioned")
}

// KeepEmpty adds accounts without profiles to the loaded contract. It is for the accounts that were removed from the space's policy.
func (s *Space) KeepEmpty(accounts []string) {
	s.Contract = contract.WithEmptyAccounts(s.Contract, accounts)
	s.Topology, _ = s.Contract.Topology("")
}

// useWithoutContract lets a revocation proceed although the contract fails to load, for example because it is being edited. The accounts
// are read from the directory and keep their current claims. System credentials are found by their permissions.
func (s *Space) useWithoutContract(cause error) error {
	ids, err := s.Dir.AccountIDs(s.Name)
	if err != nil {
		return err
	}
	ids = slices.DeleteFunc(ids, func(id string) bool { return s.Info.Callout && id == keydir.CalloutAccount })
	c := &contract.Contract{Name: s.Info.Contract, Roles: map[string]string{}}
	slices.Sort(ids) // the first account has the id "" and so sorts first; its name in the contract is not recorded
	t := &contract.Topology{Name: s.Info.Topology, Accounts: ids}
	for role := range RoleSubjects {
		if c.Roles[role], err = credsForRole(s.Dir, role); err != nil {
			return exit.Failed(err, "fix the contract of the space")
		}
	}
	if s.Topology != nil {
		s.declared = s.Topology.Accounts
	}
	s.Contract = c
	s.Topology = t
	s.WithoutContract = true
	reason, _, _ := strings.Cut(cause.Error(), "\n")
	fmt.Fprintf(s.Env.Notes, "cotalctl: note: the contract of space %s cannot be loaded, so nothing else in its accounts changes: %s\n",
		s.Name, reason)
	return nil
}

// ChosenAccounts returns the accounts that a command acts on: the named account, or all for "".
func (s *Space) ChosenAccounts(account string) ([]string, error) {
	declared := s.Topology.Accounts // the contract's accounts
	if s.declared != nil {          // useWithoutContract has put the directory's accounts into s.Topology
		declared = s.declared
	}
	unknown := func(name string) bool { return !slices.Contains(s.Topology.Accounts, name) }
	// Without the contract, the first account is called "" and so seems unknown. Its name is trusted if all other accounts of the contract exist.
	namesFirstAccount := func() bool {
		othersExist := !slices.ContainsFunc(declared[1:], unknown)
		return account == declared[0] && othersExist
	}
	switch {
	case account == "":
		return s.Topology.Accounts, nil
	case account == contract.SystemAccount:
		return nil, exit.Usage(fmt.Errorf("--account %q is not an account of a space", account), "its key is replaced with cotalctl rotate system")
	case namesFirstAccount() && unknown(account):
		return s.Topology.Accounts[:1], nil
	case s.WithoutContract && unknown(account):
		return nil, exit.Usage(fmt.Errorf("--account %q cannot be resolved until the contract loads", account), "leave it out")
	case unknown(account):
		return nil, exit.Usage(fmt.Errorf("--account must be one of %s, not %q", strings.Join(s.Topology.Accounts, ", "), account),
			source.Suggest(account, s.Topology.Accounts))
	}
	return []string{account}, nil
}
