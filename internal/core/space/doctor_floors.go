package space

import (
	"slices"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// FloorsFor returns the servers' minimum settings from [doctor.FloorsOf], and raises max_control_line to fit the largest credential in dir.
func FloorsFor(dir string, ct *contract.Contract, t *contract.Topology) (doctor.Floors, error) {
	floors, err := doctor.FloorsOf(ct, t)
	if err != nil {
		return doctor.Floors{}, err
	}
	largest, err := record.LargestConnect(dir)
	floors.ControlLine = max(floors.ControlLine, largest+ct.Broker.Margin)
	return floors, err
}

// Checks that only some contracts need.
const (
	payloadCheck = "D005"
	syncCheck    = "D028"
)

// gateChecksOf returns the ids of the doctor's checks that must pass before a command changes a space with this contract.
func gateChecksOf(ct *contract.Contract) []string {
	if contract.Syncs(ct) {
		return GateChecks
	}
	return slices.DeleteFunc(slices.Clone(GateChecks), func(id string) bool { return id == syncCheck })
}
