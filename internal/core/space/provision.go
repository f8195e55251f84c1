package space

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/provision"
)

// Provision plans the changes that make the space's accounts and their resources match the contract.
func (s *Space) Provision() (*Change, error) {
	p := &spacePlanner{space: s, assessed: apply.NewPlan(s.Name, "")}
	err := target.InTurn(p.planHead, p.readVersions, p.planStores, p.assessStores, p.checkConsumers,
		p.planDirectory, p.assessGrants)
	if err != nil {
		return nil, err
	}
	change := s.AccountChange(p.plan, func() error { return p.accounts.provision(p.plan, p.system) })
	change.Assessed = p.assessed
	change.Lagging = func() error { return cmp.Or(p.proveIssuers(), p.proveConsumers()) }
	return change, nil
}

// provision writes the accounts, pushes them to the broker, and applies the plan.
func (u *AccountUpdate) provision(plan *provision.Plan, system *SystemEdit) error {
	if err := u.LogFitness(plan); err != nil {
		return err
	}
	replaces := slices.ContainsFunc(plan.Actions, func(a provision.Action) bool { return a.Kind == provision.KindContract })
	if replaces {
		if err := u.Revise(); err != nil {
			return err
		}
	}
	if err := u.EnsureAccounts(); err != nil {
		return err
	}
	if !u.Provisioned() { // mark the records as complete before the first credential is minted
		if err := u.Dir.BeginIssued(u.Name); err != nil {
			return err
		}
	}
	if err := target.InTurn(u.storeContract, u.WriteRecord); err != nil {
		return err
	}
	if u.Provisioned() && u.Was != u.Info.Contract {
		fmt.Fprintf(u.Env.Notes, "cotalctl: note: the contract of space %s is now recorded as %s, before as %s\n", u.Name, u.Info.Contract, u.Was)
	}
	if done, err := u.Configured(); err != nil {
		return err
	} else if !done {
		if err := u.WriteConfig(); err != nil {
			return err
		}
	}
	if err := u.StoreSystemKeys(system); err != nil {
		return err
	}
	err := target.InTurn(u.Servers.PushAndVerify, u.Servers.CheckAdmitted, func() error { return u.applyPlan(plan) })
	if err != nil && replaces {
		fmt.Fprintln(u.Env.Notes, "cotalctl: warning: new credentials already follow the new contract, but the servers may not: "+
			"run this again, or provision the old contract")
	}
	return err
}
