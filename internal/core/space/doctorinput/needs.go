package doctorinput

import (
	"slices"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/needs"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// lostGrants reports the required grants that the provisioned copy of a built-in contract lacks. A process can connect without these grants, and
// fails only when it first needs one.
func (r *Rounds) lostGrants() (states []doctor.Service) {
	if r.space == nil || r.space.contract.Policy {
		return nil
	}
	c, err := record.StoredContract(r.space.dir, r.space.name)
	if err != nil {
		return []doctor.Service{{Name: "contract", Status: doctor.Skip, Got: problem.Redact(err.Error()), Hint: "provision the space again"}}
	}
	if c == nil {
		return nil
	}
	for _, group := range needs.Groups(needs.Of(c, r.space.name), needs.Harms) {
		state := doctor.Service{Name: "profile " + group[0].Profile, Status: doctor.Pass, Got: group.String(),
			Hint: "cotalctl audit --contract DIR shows what to restore or withdraw; then provision the space again"}
		unmet := slices.ContainsFunc(group, needs.Unmet)           // a grant is missing that the contract has not withdrawn on purpose
		running := slices.ContainsFunc(group[0].Processes, r.runs) // the space runs a process that cannot work without these grants
		switch {
		case running && unmet:
			state.Status = doctor.Fail
		case !running && (!unmet || c.Release == ""): // a contract of an earlier release could not mark a missing grant as intended
			continue
		}
		states = append(states, state)
	}
	return states
}

// runs reports whether the space depends on a process.
func (r *Rounds) runs(process string) bool {
	return r.hasPlane || !slices.Contains([]string{"plane", "services", "evictor"}, process)
}
