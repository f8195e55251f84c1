package space

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/provision"
	"github.com/cotalctl/cotalctl/internal/trust"
)

// Provision compares the accounts of the space, then everything in them, with what the contract declares.
func (s *Space) Provision() (*Change, error) {
	if err := s.present(); err != nil {
		return nil, err
	}
	if err := s.inspectAccounts(); err != nil {
		return nil, err
	}
	head, err := s.cutRefusals()
	if err != nil {
		return nil, err
	}
	for _, acc := range s.accounts {
		head = append(head, s.accountActions(&acc)...)
	}
	if err := s.catchUp(); err != nil {
		return nil, err
	}
	fresh := s.freshAccounts()
	if s.known {
		if err := s.restoreMemory(fresh...); err != nil {
			return nil, err
		}
	}
	plan, err := s.session.Plan(s.env.Context, fresh)
	if err == nil {
		err = s.noteMemory(plan, memoryOfSpace)
	}
	if err != nil {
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
	head = append(append(head, moved...), system.actions...)
	plan.Actions = append(head, plan.Actions...)
	return s.newChange(plan, func() error { return s.provision(plan, system) }), nil
}

// provision makes the accounts, tells the broker, and carries out the plan.
func (s *Space) provision(plan *provision.Plan, system *systemEdit) error {
	if err := s.begin(plan); err != nil {
		return err
	}
	changed, err := s.ensureAccounts()
	if err != nil {
		return err
	}
	if !s.known { // the records of credentials are complete only if they begin before the first one
		if err := s.dir.BeginIssued(s.name); err != nil {
			return err
		}
	}
	if err := s.writeRecord(); err != nil {
		return err
	}
	if s.known && s.was != s.info.Contract {
		fmt.Fprintf(s.env.Notes, "cotalctl: note: the contract of space %s is now recorded as %s, before as %s\n", s.name, s.info.Contract, s.was)
	}
	if done, err := s.configured(); err != nil {
		return err
	} else if !done {
		if err := s.writeConfig(); err != nil {
			return err
		}
	}
	if changed || slices.ContainsFunc(s.accounts, func(acc accountState) bool { return acc.stale || acc.fresh }) {
		if err := s.push(); err != nil {
			return err
		}
	}
	if s.uncached != nil {
		return s.uncached
	}
	if err := s.applySystem(system); err != nil {
		return err
	}
	return plan.Apply(s.env.Context, s.env.applied)
}

func (s *Space) writeRecord() error {
	_, err := s.dir.WriteSpace(s.name, s.info)
	return err
}

// record joins what was recorded of the space with what is asked for now. A choice once made is not silently made anew.
func (s *Space) record(old Record) (trust.SpaceInfo, error) {
	info := trust.SpaceInfo{Topology: s.topology.Name, Settings: map[string]string{}, Replicas: max(1, old.Replicas), Scoped: old.Scoped,
		Callout: old.Callout, Plane: old.Plane, Away: old.Away}
	var err error
	if old.applied() {
		info.Contract = old.Contract
	} else if info.Contract, err = lastingName(cmp.Or(s.req.Contract, old.Contract, s.req.Default)); err != nil {
		return info, err
	}
	if info.Contract != s.contract.Name {
		info.Name = s.contract.Name // the path alone does not tell what stands there later
	}
	if s.req.Replicas != 0 {
		info.Replicas = s.req.Replicas
	}
	if info.Limits, err = s.limits(old); err != nil {
		return info, err
	}
	if info.CutAt, err = s.cutAt(old); err != nil {
		return info, err
	}
	if old.Topology != "" && old.Topology != s.topology.Name {
		return info, exit.Refused(fmt.Errorf("topology of space %s, got %q, want %q as provisioned", s.name, s.topology.Name, old.Topology),
			"a space keeps its topology: provision another space")
	}
	for name := range s.req.Settings {
		if s.contract.Settings[name] == nil {
			return info, exit.Usage(fmt.Errorf("contract %s has no setting %q", s.contract.Name, name), "")
		}
	}
	for _, choice := range contract.Sorted(s.contract.Settings) {
		given, was := s.req.Settings[choice.Name], old.Settings[choice.Name]
		if given != "" && was != "" && given != was {
			return info, exit.Refused(fmt.Errorf("setting %s of space %s, got %q, want %q as provisioned", choice.Name, s.name, given, was),
				"first records are written once: change the row itself")
		}
		value := cmp.Or(given, was, choice.Default)
		if _, ok := choice.Values[value]; !ok {
			return info, exit.Usage(fmt.Errorf("--%s, got %q, want one of %s", choice.Name, value, strings.Join(contract.SortedKeys(choice.Values), ", ")), "")
		}
		info.Settings[choice.Name] = value
	}
	return info, nil
}
