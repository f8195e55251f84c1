package space

import (
	"slices"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/mint/fixtures"
	"github.com/cotalctl/cotalctl/internal/core/provision"
)

// FloorsFor returns the minimum requirements that the doctor checks for a contract. max_control_line must fit the largest credential among
// the contract's fixtures (§13.12) and the directory's files.
func FloorsFor(dir string, ct *contract.Contract, t *contract.Topology) (doctor.Floors, error) {
	largest, declared, err := fixtures.LargestConnect(ct)
	if err == nil && !declared {
		largest, err = largestSample(ct, t)
	}
	if err != nil {
		return doctor.Floors{}, err
	}
	held, err := largestHeld(dir)
	if err != nil {
		return doctor.Floors{}, err
	}
	return doctor.Floors{Version: ct.Broker.Floor, Hardened: ct.Broker.Hardened, ControlLine: max(largest, held) + ct.Broker.Margin,
		Payload: ct.Broker.MaxPayload, Sync: syncs(ct)}, nil
}

// Checks that only some contracts need.
const (
	payloadCheck = "D005"
	syncCheck    = "D028"
)

// gateChecksOf returns the ids of the doctor's checks that must pass before a command changes a space with this contract.
func gateChecksOf(ct *contract.Contract) []string {
	if syncs(ct) {
		return gateChecks
	}
	return slices.DeleteFunc(slices.Clone(gateChecks), func(id string) bool { return id == syncCheck })
}

// largestSample estimates the largest CONNECT line of a contract that has no fixtures. It compiles every profile with sample parameters, in
// each of its accounts.
func largestSample(ct *contract.Contract, t *contract.Topology) (int, error) {
	largest := 0
	err := compile.EachSample(ct, t, func(p *contract.Profile, scope *compile.Scope, err error) error {
		// The provisioner's rows are never minted all at once. In a policy, the other built-in profiles stay small too.
		if err != nil || p.Builtin && provision.Batched(ct) && (ct.Policy || p.Name == ct.Roles[contract.RoleProvision]) {
			return err
		}
		for _, account := range compile.Accounts(ct, t, p) {
			set, err := compile.Compile(scope, account)
			if err != nil {
				return err
			}
			doc, err := credential.Document(ct, set, p, scope)
			if err != nil {
				return err
			}
			largest = max(largest, min(doc.ConnectBytes, ct.GateOf(p)+contract.ConnectOverhead)) // mint refuses a larger one
		}
		return nil
	})
	return largest, err
}
