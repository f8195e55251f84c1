package space

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// wantedSpace holds a request of "provision space" and the contract that was loaded for it. Its methods derive the new space.yaml.
type wantedSpace struct {
	record.Loaded
	Env     *Env
	Request Request
}

// nextRecord returns the new content of space.yaml: old with the request merged in. It refuses to change the topology or a setting.
func (s wantedSpace) nextRecord(old record.Record) (keydir.SpaceInfo, error) {
	// The fields that other commands manage are copied from old.
	info := keydir.SpaceInfo{Topology: s.Topology.Name, Settings: map[string]string{}, Replicas: max(1, old.Replicas), Scoped: old.Scoped,
		Callout: old.Callout, Plane: old.Plane, LedgerFirst: old.LedgerFirst, Away: old.Away}
	var err error
	if record.ManagedByApply(old) {
		info.Contract = old.Contract
	} else if info.Contract, err = recordedName(cmp.Or(s.Request.Contract, old.Contract, s.Request.Default)); err != nil {
		return info, err
	}
	if info.Contract != s.Contract.Name {
		info.Name = s.Contract.Name // detects another contract that later appears at this path
	}
	if s.Request.Replicas != 0 {
		info.Replicas = s.Request.Replicas
	}
	if info.Limits, err = s.limits(old); err != nil {
		return info, err
	}
	if info.Shares, err = s.shares(old); err != nil {
		return info, err
	}
	if info.CutAt, err = s.cutAt(old); err != nil { // this also refuses a change of contract that is not allowed
		return info, err
	}
	if old.Topology != "" && old.Topology != s.Topology.Name {
		return info, exit.Refused(fmt.Errorf("space %s cannot use topology %q: it was provisioned with %q", s.Name, s.Topology.Name, old.Topology),
			"a space keeps its topology: provision another space")
	}
	for name := range s.Request.Settings {
		if s.Contract.Settings[name] == nil {
			return info, exit.Usage(fmt.Errorf("contract %s has no setting %q", s.Contract.Name, name), "")
		}
	}
	for _, choice := range sorted.Values(s.Contract.Settings) {
		given, was := s.Request.Settings[choice.Name], old.Settings[choice.Name]
		if changes := given != "" && was != "" && given != was; changes {
			return info, exit.Refused(fmt.Errorf("setting %s of space %s cannot be %q: it was provisioned with %q", choice.Name, s.Name, given, was),
				"a setting applies only when the space is first provisioned: edit the stored record itself")
		}
		value := cmp.Or(given, was, choice.Default)
		if _, ok := choice.Values[value]; !ok {
			return info, exit.Usage(fmt.Errorf("--%s must be one of %s, not %q",
				choice.Name, strings.Join(sorted.Keys(choice.Values), ", "), value), "")
		}
		info.Settings[choice.Name] = value
	}
	return info, nil
}

// WriteRecord writes s.Info to space.yaml.
func (s *Space) WriteRecord() error {
	return s.Update(func(accounts.Locked) error { // a revocation must see the migration, or the move must see the revocation
		_, err := s.Dir.WriteSpace(s.Name, s.Info)
		return err
	})
}

// sameContract refuses to switch a space to a contract of another name, which would strand its profiles and resources. It allows a new edition, an
// overlay (a contract that extends the old one), a declared successor or predecessor, and a new path. The old path may be gone, so it is read
// only if the record has no name.
func (s wantedSpace) sameContract(old record.Record) error {
	if old.Contract == "" || s.Request.Contract == "" {
		return nil
	}
	was := record.ContractName(old)
	if was == "" { // recorded without a name, by an older release
		c, err := record.ContractOf(old)
		if err != nil {
			return exit.Failed(err,
				"the record lacks the contract's name: put the contract back at that path once, or write its new path into the record")
		}
		was = c.Name
	}
	extended := s.Contract.Base != nil && s.Contract.Base.Name == was // an overlay keeps everything of its base
	if was == s.Contract.Name || extended {
		return nil
	}
	before, topology, _, err := LoadProvisioned(s.Env, record.Choice{}, old)
	succeeds := slices.Contains(s.Contract.Succeeds, was)
	precedes := err == nil && slices.Contains(before.Succeeds, s.Contract.Name)
	switch {
	case succeeds && err != nil:
		return err
	case succeeds || precedes:
		return s.keepsStores(before, topology)
	}
	hint := "a space keeps its contract: provision another space, or write succeeds: [" + was + "] in the contract.yaml of a compatible version"
	if cut := s.Contract.Cutover; cut != nil && cut.From == was {
		hint = "cotalctl cutover plan lists the steps of this change"
	}
	return exit.Refused(fmt.Errorf("space %s cannot use contract %q: it was provisioned with %q", s.Name, s.Contract.Name, was), hint)
}

// keepsStores refuses a successor of the space's contract that would strand the messages of a store.
func (s wantedSpace) keepsStores(was *contract.Contract, topology *contract.Topology) error {
	stranded := s.StrandedStores(was, topology)
	if len(stranded) == 0 {
		return nil
	}
	return exit.Refused(fmt.Errorf("contract %s cannot succeed %s in space %s: it has no %s", s.Contract.Name, was.Name, s.Name, stranded[0]),
		"keep each store's name and account, or provision another space")
}

// recordedName returns a built-in contract's name or an absolute path, so that the record works from any working directory.
func recordedName(name string) (string, error) {
	if record.BuiltIn(name) {
		return name, nil
	}
	return filepath.Abs(name)
}
