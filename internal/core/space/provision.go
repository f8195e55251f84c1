package space

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// Provision plans the changes that make the space's accounts and their resources match the contract. Without --plan, the planning itself may
// write and push the accounts, if the servers would otherwise reject the credentials that inspect the streams; see [AccountPlan.CatchUp].
func Provision(s *Space) (*Change, error) {
	accountPlan, err := PlanAccounts(s, AccountEdit{})
	if err != nil {
		return nil, err
	}
	accountSteps, err := accountActions(s, accountPlan)
	if err != nil {
		return nil, err
	}
	assessed := apply.NewPlan(s.Name, "") // collects the effects on users and messages; the steps are in plan, below
	oldContract, versions, err := readVersions(s, assessed)
	if err != nil {
		return nil, err
	}
	push := accountPlan.Sync
	if versions.Edited { // the contract changes, and the plan may yet be refused: push only the accounts that the directory has now
		push = s.Servers.PushAndVerify
	}
	if accountPlan, err = accountPlan.CatchUp(push); err != nil {
		return nil, err
	}
	plan, err := planStores(s, accountPlan.WithoutStores(), versions)
	if err != nil {
		return nil, err
	}
	made := MadeIn(s)
	effects := assessor{space: s, versions: versions, made: made, assessed: assessed}
	if err := effects.assessStores(plan); err != nil {
		return nil, err
	}
	if err := effects.checkConsumers(plan); err != nil {
		return nil, err
	}
	directorySteps, systemEdit, err := planDirectory(s)
	if err != nil {
		return nil, err
	}
	operatorSteps := s.joined // only shown: unless this is a plan, Open has already joined the external operator
	plan.Actions = slices.Concat(operatorSteps, accountSteps, directorySteps, plan.Actions)
	if err := effects.assessGrants(accountPlan); err != nil {
		return nil, err
	}
	change := s.AccountChange(plan, func() error {
		if err := applyProvision(s, plan, accountPlan, systemEdit); err != nil {
			return err
		}
		made.Record(plan, plan.Pending() > 0)
		return nil
	})
	change.Assessed = assessed
	change.Lagging = func() error { return cmp.Or(verifyIssuers(s, oldContract), verifyConsumers(assessed)) }
	return change, nil
}

// applyProvision writes the accounts and the record, pushes the accounts to the servers, and then creates the stores.
func applyProvision(s *Space, plan *provision.Plan, accountPlan *AccountPlan, systemEdit *SystemEdit) error {
	if err := s.LogFitness(plan); err != nil {
		return err
	}
	replacesContract := slices.ContainsFunc(plan.Actions, func(a provision.Action) bool { return a.Kind == provision.KindContract })
	if replacesContract {
		if err := accountPlan.Revise(); err != nil { // so that other copies of the directory notice the new contract
			return err
		}
	}
	if err := accountPlan.Write(); err != nil {
		return err
	}
	if err := writeProvisioned(s); err != nil {
		return err
	}
	if err := systemEdit.Store(); err != nil {
		return err
	}
	err := target.InTurn(s.Servers.PushAndVerify, s.Servers.CheckAdmitted, func() error { return s.applyPlan(plan) })
	if err != nil && replacesContract {
		fmt.Fprintln(s.Env.Notes, "cotalctl: warning: new credentials already follow the new contract, but the servers may not: "+
			"run this again, or provision the old contract")
	}
	return err
}

// writeProvisioned stores the contract, space.yaml and server.conf, in this order.
func writeProvisioned(s *Space) error {
	if !s.Provisioned() { // mark the records as complete before the first credential is minted
		if err := s.Dir.BeginIssued(s.Name); err != nil {
			return err
		}
	}
	before, err := record.WithCurrentPath(s.Recorded)
	if err != nil {
		return err
	}
	if err := storeContract(s, before.Contract); err != nil {
		return err
	}
	if err := s.WriteRecord(); err != nil {
		return err
	}
	if s.Provisioned() && before.Contract != s.Info.Contract {
		fmt.Fprintf(s.Env.Notes, "cotalctl: note: the contract of space %s is now recorded as %s, before as %s\n",
			s.Name, s.Info.Contract, before.Contract)
	}
	if done, err := s.Configured(); err != nil || done {
		return err
	}
	return s.WriteConfig()
}
