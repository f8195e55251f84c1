package invariants

import (
	"cmp"

	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// denyPresent checks the credential in the profile's home account, unless the rule names another account.
var denyPresent = &Kind{
	Fix: "give the profile a deny row on the family",
	title: func(inv *contract.Invariant) string {
		return some(inv.Profiles, "every profile") + " is denied " + familiesText(inv)
	},
	set: func(j *run, r *Rule) (hits []checks.Hit) {
		if p := j.Profile; p != nil && j.Account != cmp.Or(r.Account, j.Contract.Placed.Account(p.Name, p.Home)) {
			return nil
		}
		for _, f := range r.Subjects {
			if witness, ok := subject.WitnessOutside(f.Pattern, j.Denied(subject.Allow(f.Dir, f.Pattern))); ok && !j.List(f.Dir).AllowNone {
				hits = append(hits, checks.Hit{Witness: witness, Says: "has no deny on " + f.Dir.Verb() + " that covers " + string(f.Pattern)})
			}
		}
		return hits
	},
}
