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

// checkScopedKeys refuses a contract under which a scoped key would break an invariant. Minting cannot catch that, because the key's users
// get the new rows without being minted again.
func checkScopedKeys(s *Space) error {
	if len(s.Contract.Invariants) == 0 {
		return nil
	}
	for _, k := range s.Info.Scoped {
		if err := checkScoped(s.Loaded, k, nil); err != nil {
			return exit.Refused(fmt.Errorf("scoped key %s: %v", k.Name, err), "correct the row, or first run cotalctl deprovision scoped "+k.Name)
		}
	}
	return nil
}

// accountActions checks the scoped keys, and returns the first lines of the plan: a cutover's refusals, then each account and its signing key.
func accountActions(s *Space, accountPlan *AccountPlan) ([]provision.Action, error) {
	if err := checkScopedKeys(s); err != nil {
		return nil, err
	}
	actions, err := cutoverRefusals(s)
	if err != nil {
		return nil, err
	}
	for _, acc := range accountPlan.Accounts {
		if acc.deleted && s.Request.PlanOnly {
			return nil, exit.Refused(fmt.Errorf("accounts of space %s were deleted from the servers, so its streams cannot be inspected", s.Name),
				"run it without --plan, which first pushes the accounts as the directory has them")
		}
		actions = append(actions, acc.Action(s.Loaded), acc.keyAction(s.Loaded))
	}
	return actions, nil
}

// replacedVersion returns "" if the contract stays, and for a cutover.
func replacedVersion(s *Space) (string, error) {
	stored, err := record.StoredVersion(s.Recorded)
	stored = record.VersionOr(stored, s.Recorded.Contract)
	wanted := record.VersionOr(s.Version, s.Info.Contract) // both are a digest of the contract's files, or the name of a built-in contract
	isCutover := s.Request.CutFrom != ""
	if err != nil || stored == wanted || isCutover {
		return "", err
	}
	return stored, nil
}

// Replaced returns the contract that [Provision] would replace, or nil. Provision reports one that cannot be read.
func Replaced(s *Space) (*contract.Contract, *contract.Topology) {
	stored, _ := replacedVersion(s)
	if stored == "" {
		return nil, nil
	}
	old, topology, err := record.Choice{}.Load(record.AtEarlierVersion(s.Recorded, stored))
	if err != nil {
		return nil, nil
	}
	return old, topology
}

// readVersions returns the contract that this run replaces, and how the new contract differs from it. Both results are zero if the
// contract stays, and for a cutover, which has a plan of its own. If the replaced contract cannot be read, assessed gets a warning.
func readVersions(s *Space, assessed *apply.Plan) (replaced *contract.Contract, change assess.Change, err error) {
	stored, err := replacedVersion(s)
	if stored == "" {
		return nil, change, err
	}
	replaced, topology, err := record.Choice{}.Load(record.AtEarlierVersion(s.Recorded, stored))
	if err != nil {
		// The effect Deletes makes this count as a change that may lose messages.
		assessed.Add(apply.Item{Mark: apply.Look, Kind: apply.KindContract, Name: s.Contract.Name, Effect: apply.Deletes, Cause: s.Version,
			Text: "the version in force cannot be read, so waiting messages may lose their reader unnoticed"})
		return nil, change, nil
	}
	old, err := assess.NewVersion(replaced, topology, s.Name, s.Recorded.Replicas)
	if err != nil {
		return nil, change, err
	}
	next, err := assess.NewVersion(s.Contract, s.Topology, s.Name, s.Info.Replicas)
	if err != nil {
		return nil, change, err
	}
	return replaced, assess.Between(old, next), nil
}

// planStores plans the streams, buckets and durables. It does not ask the accounts in withoutStores; see [AccountPlan.WithoutStores].
// An embedded broker first gets back the space's memory stores, which it has started without, so that the plan does not show them as new.
func planStores(s *Space, withoutStores []string, versions assess.Change) (*provision.Plan, error) {
	if s.Provisioned() {
		if err := s.recreateMemoryStores(withoutStores...); err != nil {
			return nil, err
		}
	}
	s.session.Close() // the new session knows more about the servers
	s.session = observedStores(s, versions).Open()
	plan, err := s.session.Plan(s.Env.Context, withoutStores)
	if err != nil {
		return nil, explainRoom(s.Loaded, err)
	}
	return plan, cmp.Or(noteMemoryStores(s, plan, memoryOfSpace), refuseShortRetention(s.Loaded, plan, s.Env.Now()))
}

// observedStores returns [Space.Stores] with the facts about the servers that let a plan foresee refusals and harm.
func observedStores(s *Space, versions assess.Change) *provision.Space {
	sp := s.Stores()
	provision.SetCapacities(sp, s.Servers.Capacities()) // the free storage that the doctor has seen
	sp.Servers = len(s.Servers.Examined())
	CompareBeliefs(s, sp)
	if s.Servers.Dialer != nil {
		sp.Observe = s.Servers.observe
	}
	if contractChanges := versions.Edited; !contractChanges {
		return sp
	}
	if s.Servers.Broker != nil { // the doctor does not check an embedded broker, so ask that broker for its free storage
		provision.SetCapacities(sp, capacityOf(s.Servers.Broker))
	}
	// The plan also lists the streams of each account in which the old contract has stores.
	oldStores := sorted.Values(versions.Old.Places())
	sp.Earlier = sorted.Set(slice.Map(oldStores, func(at travel.Place) string { return at.Account }))
	return sp
}

// planDirectory returns the steps that change only the directory and the system account: the paths in a copied directory, the system keys,
// the stored contract, and the setting --shares. It fails if the contract's files are gone, except in a shared state.
func planDirectory(s *Space) ([]provision.Action, *SystemEdit, error) {
	moved, err := s.copyOf().Actions()
	if err != nil {
		return nil, nil, err
	}
	system, err := s.SystemKeys()
	if err != nil {
		return nil, nil, err
	}
	changed, err := contractActions(s)
	if err != nil {
		return nil, nil, err
	}
	keepsPath := s.Request.Contract == "" && s.Info.Contract == s.Recorded.Contract
	readsStoredCopy := record.OrStored(s.Recorded).Contract != s.Recorded.Contract // because the recorded path is gone
	sourceMissing := keepsPath && readsStoredCopy
	if sourceMissing && !s.Request.Shared {
		return nil, nil, record.ErrContractMoved(s.Recorded)
	} else if sourceMissing {
		fmt.Fprintf(s.Env.Notes, "cotalctl: note: %s is not there, so the space keeps its contract as it is; "+
			"--contract names the one in this clone\n", s.Info.Contract)
	}
	return slices.Concat(moved, system.Actions, changed, sharesActions(s)), system, nil
}
