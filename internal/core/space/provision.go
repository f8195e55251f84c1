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
	p := &spacePlanner{Space: s, assessed: apply.NewPlan(s.name, "")}
	err := target.InTurn(s.servers.checkStreamsAreLocal, p.planHead, p.readVersions, p.planStores, p.assessStores, p.checkConsumers,
		p.planDirectory, p.assessGrants)
	if err != nil {
		return nil, err
	}
	change := s.accountChange(p.plan, func() error { return p.accounts.provision(p.plan, p.system) })
	change.Assessed = p.assessed
	change.Lagging = func() error { return cmp.Or(p.proveIssuers(), p.proveConsumers()) }
	return change, nil
}

// provision writes the accounts, pushes them to the broker, and applies the plan.
func (u *accountUpdate) provision(plan *provision.Plan, system *systemEdit) error {
	if err := u.begin(plan); err != nil {
		return err
	}
	replaces := slices.ContainsFunc(plan.Actions, func(a provision.Action) bool { return a.Kind == provision.KindContract })
	if replaces {
		if err := u.revise(); err != nil {
			return err
		}
	}
	if err := u.ensureAccounts(); err != nil {
		return err
	}
	if !u.provisioned() { // mark the records as complete before the first credential is minted
		if err := u.dir.BeginIssued(u.name); err != nil {
			return err
		}
	}
	if err := target.InTurn(u.storeContract, u.writeRecord); err != nil {
		return err
	}
	if u.provisioned() && u.was != u.info.Contract {
		fmt.Fprintf(u.env.Notes, "cotalctl: note: the contract of space %s is now recorded as %s, before as %s\n", u.name, u.info.Contract, u.was)
	}
	if done, err := u.configured(); err != nil {
		return err
	} else if !done {
		if err := u.writeConfig(); err != nil {
			return err
		}
	}
	if err := u.writeSystem(system); err != nil {
		return err
	}
	err := target.InTurn(u.servers.converge, u.servers.checkAdmitted, func() error { return u.applyPlan(plan) })
	if err != nil && replaces {
		fmt.Fprintln(u.env.Notes, "cotalctl: warning: new credentials already follow the new contract, but the servers may not: "+
			"run this again, or provision the old contract")
	}
	return err
}
