package doctorinput

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/minted"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// principals reports the minted principals that lack a durable. A principal that lacks all its own durables gets only advice: it may not be
// provisioned yet, or may have been removed. In a space with a plane, the plane's check covers the principals.
func (r *Rounds) principals(seen Seen) (states []doctor.Service) {
	if r.hasPlane || r.expect.Shape == nil {
		return nil
	}
	all, err := minted.Principals(r.space.dir, r.space.contract, r.space.topology, r.space.name, r.Env.Now())
	if err != nil {
		return []doctor.Service{{Name: "principals", Status: doctor.Skip, Got: problem.Redact(err.Error()), Hint: "restore that file from a backup"}}
	}
	command := func(p minted.Principal) string {
		return "cotalctl provision " + record.Principal + p.Flags + r.expect.Remedies.Reach
	}
	var unprovisioned []minted.Principal
	for _, p := range all {
		missing := slices.DeleteFunc(slices.Concat(p.Own, p.Shared), seen.Consumer)
		switch {
		case len(missing) == 0: // it has all its durables
		case !slices.ContainsFunc(p.Own, seen.Consumer): // it has none of its own
			unprovisioned = append(unprovisioned, p)
		default:
			states = append(states, doctor.Service{Name: p.Name, Status: doctor.Fail,
				Got: "it gets no stored messages without its durable " + strings.Join(missing, " and "),
				Hint: "messages that waited for a deleted durable are lost or come again; this creates what is missing, with the parameters of " +
					"its newest credential: " + command(p)})
		}
	}
	if len(unprovisioned) > 0 {
		const mostNames = 3
		names := slice.Map(unprovisioned, func(p minted.Principal) string { return p.Name })
		states = append(states, doctor.Service{Name: "principals", Status: doctor.Pass,
			Got:  "with a valid credential but no durables, so they get no stored messages: " + textfmt.Some(names, mostNames),
			Hint: "revoke those that were removed; to provision the first, run " + command(unprovisioned[0])})
	}
	return states
}
