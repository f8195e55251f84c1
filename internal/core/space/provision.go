package space

import (
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/provision"
)

// Provision plans the changes that make the space's accounts and their resources match the contract.
func (s *Space) Provision() (*Change, error) {
	if err := s.servers.checkStreamsAreLocal(); err != nil {
		return nil, err
	}
	u, err := s.planAccounts(accountEdit{})
	if err != nil {
		return nil, err
	}
	for _, k := range s.info.Scoped {
		if len(s.contract.Invariants) == 0 {
			break
		}
		if err := s.checkScoped(k, nil); err != nil { // its users get the new rows without being minted again
			return nil, exit.Refused(fmt.Errorf("scoped key %s: %v", k.Name, err), "correct the row, or first run cotalctl deprovision scoped "+k.Name)
		}
	}
	head, err := s.cutRefusals()
	if err != nil {
		return nil, err
	}
	for _, acc := range u.accounts {
		head = append(head, s.accountActions(&acc)...)
	}
	if s.req.PlanOnly && slices.ContainsFunc(u.accounts, func(acc accountState) bool { return acc.deleted }) {
		return nil, exit.Refused(fmt.Errorf("accounts of space %s were deleted from the servers, so its streams cannot be inspected", s.name),
			"run it without --plan, which first pushes the accounts as the directory has them")
	}
	if err := u.catchUp(u.syncAccounts); err != nil {
		return nil, err
	}
	fresh := u.storelessAccounts()
	if s.provisioned() {
		if err := s.restoreMemory(fresh...); err != nil {
			return nil, err
		}
	}
	plan, err := s.session.Plan(s.env.Context, fresh)
	if err == nil {
		err = s.noteMemory(plan, memoryOfSpace)
	}
	if err != nil {
		return nil, s.explainRoom(err)
	}
	s.refuseRisks(plan)
	if err := s.refuseShortRetention(plan); err != nil {
		return nil, err
	}
	moved, err := s.copyOf().actions()
	if err != nil {
		return nil, err
	}
	system, err := s.systemKeys()
	if err != nil {
		return nil, err
	}
	changed, err := s.contractActions()
	if err != nil {
		return nil, err
	}
	if stored := s.recorded.orStored(); s.req.Contract == "" && stored.Contract != s.recorded.Contract && s.info.Contract == s.recorded.Contract {
		if !s.req.Shared {
			return nil, s.recorded.errMoved()
		}
		fmt.Fprintf(s.env.Notes, "cotalctl: note: %s is not there, so the space keeps its contract as it is; --contract names the one in this clone\n", s.info.Contract)
	}
	plan.Actions = slices.Concat(s.joined, head, moved, system.actions, changed, s.sharesActions(), plan.Actions)
	return s.accountChange(plan, func() error { return u.provision(plan, system) }), nil
}

// refuseRisks refuses the risky actions of a plan if apply manages the space. They must be made with apply, which requires --force.
func (s *Space) refuseRisks(plan *provision.Plan) {
	for i, a := range plan.Actions {
		harm := slices.IndexFunc(a.Risks, func(r provision.Risk) bool { return !r.AskedFor })
		if harm >= 0 && s.applied() {
			plan.Actions[i].Action = provision.Refuse
			plan.Actions[i].Reason = a.Risks[harm].Text + ": make this change with cotalctl apply"
		}
	}
}

// provision writes the accounts, pushes them to the broker, and applies the plan.
func (u *accountUpdate) provision(plan *provision.Plan, system *systemEdit) error {
	if err := u.begin(plan); err != nil {
		return err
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
	if err := target.InTurn(u.servers.converge, u.servers.checkAdmitted); err != nil {
		return err
	}
	return u.applyPlan(plan)
}
