package space

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/assess"
	"github.com/cotalctl/cotalctl/internal/core/audit/travel"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// spacePlanner makes the plan of provision space. [accountUpdate.provision] carries it out.
type spacePlanner struct {
	*Space
	replaced *contract.Contract // the contract in force, if this run changes it
	accounts *AccountUpdate
	system   *SystemEdit
	head     []provision.Action // those that come before the stores
	plan     *provision.Plan
	versions assess.Change // without a snapshot
	assessed *apply.Plan
}

func (p *spacePlanner) planHead() (err error) {
	if p.accounts, err = p.planAccounts(AccountEdit{}); err != nil {
		return err
	}
	for _, k := range p.Info.Scoped {
		if len(p.Contract.Invariants) == 0 {
			break
		}
		if err := p.checkScoped(k, nil); err != nil { // its users get the new rows without being minted again
			return exit.Refused(fmt.Errorf("scoped key %s: %v", k.Name, err), "correct the row, or first run cotalctl deprovision scoped "+k.Name)
		}
	}
	if p.head, err = p.cutRefusals(); err != nil {
		return err
	}
	for _, acc := range p.accounts.Accounts {
		p.head = append(p.head, p.AccountActions(&acc)...)
	}
	if p.Request.PlanOnly && slices.ContainsFunc(p.accounts.Accounts, func(acc AccountState) bool { return acc.deleted }) {
		return exit.Refused(fmt.Errorf("accounts of space %s were deleted from the servers, so its streams cannot be inspected", p.Name),
			"run it without --plan, which first pushes the accounts as the directory has them")
	}
	return nil
}

// readVersions loads the contract in force, if another replaces it. A cutover has a plan of its own.
func (p *spacePlanner) readVersions() error {
	stored, err := record.StoredVersion(p.Recorded)
	stored = record.VersionOr(stored, p.Recorded.Contract)
	if err != nil || stored == "" || stored == record.VersionOr(p.Version, p.Info.Contract) || p.Request.CutFrom != "" {
		return err
	}
	was, placed, err := record.Choice{}.Load(record.AtEarlierVersion(p.Recorded, stored))
	if err != nil {
		p.assessed.Add(apply.Item{Mark: apply.Look, Kind: apply.KindContract, Name: p.Contract.Name, Effect: apply.Deletes, Cause: p.Version,
			Text: "the version in force cannot be read, so waiting messages may lose their reader unnoticed"})
		return nil
	}
	p.replaced = was
	old, errOld := assess.NewVersion(was, placed, p.Name, p.Recorded.Replicas)
	next, errNext := assess.NewVersion(p.Contract, p.Topology, p.Name, p.Info.Replicas)
	if err = cmp.Or(errOld, errNext); err == nil {
		p.versions = assess.Between(old, next)
	}
	return err
}

func (p *spacePlanner) planStores() (err error) {
	push := p.accounts.SyncAccounts
	if p.versions.Edited { // only what is on record: the plan may yet be refused
		push = p.Servers.PushAndVerify
	}
	if err := p.accounts.CatchUp(push); err != nil {
		return err
	}
	fresh := p.accounts.StorelessAccounts()
	if p.Provisioned() {
		if err := p.restoreMemory(fresh...); err != nil {
			return err
		}
	}
	p.session.Close()
	p.session = p.observed().Open()
	if p.plan, err = p.session.Plan(p.Env.Context, fresh); err != nil {
		return p.explainRoom(err)
	}
	return cmp.Or(p.noteMemory(p.plan, memoryOfSpace), p.refuseShortRetention(p.plan))
}

// observed is [Space.ForProvision] with what a plan needs to foresee refusals and harm.
func (p *spacePlanner) observed() *provision.Space {
	sp := p.Stores()
	provision.SetCapacities(sp, p.Servers.Capacities())
	sp.Servers = len(p.Servers.Examined())
	if p.Servers.Dialer != nil {
		sp.Observe = p.Servers.observe
	}
	if p.versions.Edited && p.Servers.Broker != nil {
		provision.SetCapacities(sp, capacityOf(p.Servers.Broker))
	}
	if p.versions.Edited {
		sp.Earlier = sorted.Set(slice.Map(sorted.Values(p.versions.Old.Places()), func(at travel.Place) string { return at.Account }))
	}
	return sp
}

// planDirectory adds the steps that change only the directory and the system account, and puts all in their order.
func (p *spacePlanner) planDirectory() error {
	moved, err := p.copyOf().Actions()
	if err != nil {
		return err
	}
	if p.system, err = p.SystemKeys(); err != nil {
		return err
	}
	changed, err := p.contractActions()
	if err != nil {
		return err
	}
	missing := p.Request.Contract == "" && record.OrStored(p.Recorded).Contract != p.Recorded.Contract && p.Info.Contract == p.Recorded.Contract
	if missing && !p.Request.Shared {
		return record.ErrContractMoved(p.Recorded)
	} else if missing {
		fmt.Fprintf(p.Env.Notes, "cotalctl: note: %s is not there, so the space keeps its contract as it is; --contract names the one in this clone\n",
			p.Info.Contract)
	}
	p.plan.Actions = slices.Concat(p.joined, p.head, moved, p.system.Actions, changed, p.sharesActions(), p.plan.Actions)
	return nil
}
