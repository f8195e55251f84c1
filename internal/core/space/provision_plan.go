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
	space    *Space
	replaced *contract.Contract // the contract in force, if this run changes it
	accounts *AccountUpdate
	system   *SystemEdit
	head     []provision.Action // those that come before the stores
	plan     *provision.Plan
	versions assess.Change // without a snapshot
	assessed *apply.Plan
}

func (p *spacePlanner) planHead() (err error) {
	if p.accounts, err = p.space.planAccounts(AccountEdit{}); err != nil {
		return err
	}
	for _, k := range p.space.Info.Scoped {
		if len(p.space.Contract.Invariants) == 0 {
			break
		}
		if err := p.space.checkScoped(k, nil); err != nil { // its users get the new rows without being minted again
			return exit.Refused(fmt.Errorf("scoped key %s: %v", k.Name, err), "correct the row, or first run cotalctl deprovision scoped "+k.Name)
		}
	}
	if p.head, err = p.cutRefusals(); err != nil {
		return err
	}
	for _, acc := range p.accounts.Accounts {
		p.head = append(p.head, p.space.AccountActions(&acc)...)
	}
	if p.space.Request.PlanOnly && slices.ContainsFunc(p.accounts.Accounts, func(acc AccountState) bool { return acc.deleted }) {
		return exit.Refused(fmt.Errorf("accounts of space %s were deleted from the servers, so its streams cannot be inspected", p.space.Name),
			"run it without --plan, which first pushes the accounts as the directory has them")
	}
	return nil
}

// readVersions loads the contract in force, if another replaces it. A cutover has a plan of its own.
func (p *spacePlanner) readVersions() error {
	stored, err := record.StoredVersion(p.space.Recorded)
	stored = record.VersionOr(stored, p.space.Recorded.Contract)
	if err != nil || stored == "" || stored == record.VersionOr(p.space.Version, p.space.Info.Contract) || p.space.Request.CutFrom != "" {
		return err
	}
	was, placed, err := record.Choice{}.Load(record.AtEarlierVersion(p.space.Recorded, stored))
	if err != nil {
		p.assessed.Add(apply.Item{Mark: apply.Look, Kind: apply.KindContract, Name: p.space.Contract.Name, Effect: apply.Deletes, Cause: p.space.Version,
			Text: "the version in force cannot be read, so waiting messages may lose their reader unnoticed"})
		return nil
	}
	p.replaced = was
	old, errOld := assess.NewVersion(was, placed, p.space.Name, p.space.Recorded.Replicas)
	next, errNext := assess.NewVersion(p.space.Contract, p.space.Topology, p.space.Name, p.space.Info.Replicas)
	if err = cmp.Or(errOld, errNext); err == nil {
		p.versions = assess.Between(old, next)
	}
	return err
}

func (p *spacePlanner) planStores() (err error) {
	push := p.accounts.SyncAccounts
	if p.versions.Edited { // only what is on record: the plan may yet be refused
		push = p.space.Servers.PushAndVerify
	}
	if err := p.accounts.CatchUp(push); err != nil {
		return err
	}
	fresh := p.accounts.StorelessAccounts()
	if p.space.Provisioned() {
		if err := p.space.restoreMemory(fresh...); err != nil {
			return err
		}
	}
	p.space.session.Close()
	p.space.session = p.observed().Open()
	if p.plan, err = p.space.session.Plan(p.space.Env.Context, fresh); err != nil {
		return p.space.explainRoom(err)
	}
	return cmp.Or(p.space.noteMemory(p.plan, memoryOfSpace), p.refuseShortRetention(p.plan))
}

// observed is [Space.ForProvision] with what a plan needs to foresee refusals and harm.
func (p *spacePlanner) observed() *provision.Space {
	sp := p.space.Stores()
	provision.SetCapacities(sp, p.space.Servers.Capacities())
	sp.Servers = len(p.space.Servers.Examined())
	if p.space.Servers.Dialer != nil {
		sp.Observe = p.space.Servers.observe
	}
	if p.versions.Edited && p.space.Servers.Broker != nil {
		provision.SetCapacities(sp, capacityOf(p.space.Servers.Broker))
	}
	if p.versions.Edited {
		sp.Earlier = sorted.Set(slice.Map(sorted.Values(p.versions.Old.Places()), func(at travel.Place) string { return at.Account }))
	}
	return sp
}

// planDirectory adds the steps that change only the directory and the system account, and puts all in their order.
func (p *spacePlanner) planDirectory() error {
	moved, err := p.space.copyOf().Actions()
	if err != nil {
		return err
	}
	if p.system, err = p.space.SystemKeys(); err != nil {
		return err
	}
	changed, err := p.contractActions()
	if err != nil {
		return err
	}
	missing := p.space.Request.Contract == "" && record.OrStored(p.space.Recorded).Contract != p.space.Recorded.Contract && p.space.Info.Contract == p.space.Recorded.Contract
	if missing && !p.space.Request.Shared {
		return record.ErrContractMoved(p.space.Recorded)
	} else if missing {
		fmt.Fprintf(p.space.Env.Notes, "cotalctl: note: %s is not there, so the space keeps its contract as it is; --contract names the one in this clone\n",
			p.space.Info.Contract)
	}
	p.plan.Actions = slices.Concat(p.space.joined, p.head, moved, p.system.Actions, changed, p.sharesActions(), p.plan.Actions)
	return nil
}
