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
)

// spacePlanner makes the plan of provision space. [accountUpdate.provision] carries it out.
type spacePlanner struct {
	*Space
	replaced *contract.Contract // the contract in force, if this run changes it
	accounts *accountUpdate
	system   *systemEdit
	head     []provision.Action // those that come before the stores
	plan     *provision.Plan
	versions assess.Change // without a snapshot
	assessed *apply.Plan
}

func (p *spacePlanner) planHead() (err error) {
	if p.accounts, err = p.planAccounts(accountEdit{}); err != nil {
		return err
	}
	for _, k := range p.info.Scoped {
		if len(p.contract.Invariants) == 0 {
			break
		}
		if err := p.checkScoped(k, nil); err != nil { // its users get the new rows without being minted again
			return exit.Refused(fmt.Errorf("scoped key %s: %v", k.Name, err), "correct the row, or first run cotalctl deprovision scoped "+k.Name)
		}
	}
	if p.head, err = p.cutRefusals(); err != nil {
		return err
	}
	for _, acc := range p.accounts.accounts {
		p.head = append(p.head, p.accountActions(&acc)...)
	}
	if p.req.PlanOnly && slices.ContainsFunc(p.accounts.accounts, func(acc accountState) bool { return acc.deleted }) {
		return exit.Refused(fmt.Errorf("accounts of space %s were deleted from the servers, so its streams cannot be inspected", p.name),
			"run it without --plan, which first pushes the accounts as the directory has them")
	}
	return nil
}

// readVersions loads the contract in force, if another replaces it. A cutover has a plan of its own.
func (p *spacePlanner) readVersions() error {
	stored, err := p.recorded.version()
	stored = versionOr(stored, p.recorded.Contract)
	if err != nil || stored == "" || stored == versionOr(p.version, p.info.Contract) || p.req.CutFrom != "" {
		return err
	}
	was, placed, err := Choice{}.Load(p.recorded.earlier(stored))
	if err != nil {
		p.assessed.Add(apply.Item{Mark: apply.Look, Kind: apply.KindContract, Name: p.contract.Name, Effect: apply.Deletes, Cause: p.version,
			Text: "the version in force cannot be read, so waiting messages may lose their reader unnoticed"})
		return nil
	}
	p.replaced = was
	old, errOld := assess.NewVersion(was, placed, p.name, p.recorded.Replicas)
	next, errNext := assess.NewVersion(p.contract, p.topology, p.name, p.info.Replicas)
	if err = cmp.Or(errOld, errNext); err == nil {
		p.versions = assess.Between(old, next)
	}
	return err
}

func (p *spacePlanner) planStores() (err error) {
	push := p.accounts.syncAccounts
	if p.versions.Edited { // only what is on record: the plan may yet be refused
		push = p.servers.converge
	}
	if err := p.accounts.catchUp(push); err != nil {
		return err
	}
	fresh := p.accounts.storelessAccounts()
	if p.provisioned() {
		if err := p.restoreMemory(fresh...); err != nil {
			return err
		}
	}
	p.session.Close()
	p.session = p.observed().Open()
	if p.plan, err = p.session.Plan(p.env.Context, fresh); err != nil {
		return p.explainRoom(err)
	}
	return cmp.Or(p.noteMemory(p.plan, memoryOfSpace), p.refuseShortRetention(p.plan))
}

// observed is [Space.space] with what a plan needs to foresee refusals and harm.
func (p *spacePlanner) observed() *provision.Space {
	sp := p.space()
	provision.SetCapacities(sp, p.servers.capacities())
	sp.Servers = len(p.servers.examined())
	if p.servers.dialer != nil {
		sp.Observe = p.servers.observe
	}
	if p.versions.Edited && p.servers.broker != nil {
		provision.SetCapacities(sp, capacityOf(p.servers.broker))
	}
	if p.versions.Edited {
		sp.Earlier = sorted.Set(slice.Map(sorted.Values(p.versions.Old.Places()), func(at travel.Place) string { return at.Account }))
	}
	return sp
}

// planDirectory adds the steps that change only the directory and the system account, and puts all in their order.
func (p *spacePlanner) planDirectory() error {
	moved, err := p.copyOf().actions()
	if err != nil {
		return err
	}
	if p.system, err = p.systemKeys(); err != nil {
		return err
	}
	changed, err := p.contractActions()
	if err != nil {
		return err
	}
	missing := p.req.Contract == "" && p.recorded.orStored().Contract != p.recorded.Contract && p.info.Contract == p.recorded.Contract
	if missing && !p.req.Shared {
		return p.recorded.errMoved()
	} else if missing {
		fmt.Fprintf(p.env.Notes, "cotalctl: note: %s is not there, so the space keeps its contract as it is; --contract names the one in this clone\n",
			p.info.Contract)
	}
	p.plan.Actions = slices.Concat(p.joined, p.head, moved, p.system.actions, changed, p.sharesActions(), p.plan.Actions)
	return nil
}
