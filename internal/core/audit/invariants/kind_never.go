package invariants

import (
	"cmp"
	"strings"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

var never = &Kind{
	Fix:       "remove the entry, or narrow the row that grants it",
	direction: contract.DirBoth,
	title: func(inv *contract.Invariant) string {
		if len(inv.Profiles) == 0 {
			return "nobody " + does(directions(inv, contract.DirBoth), 1) + " on " + familiesText(inv)
		}
		return familiesText(inv) + " is closed to " + strings.Join(inv.Profiles, ", ")
	},
	entry: func(j *run, r *Rule, g subject.Grant, f *Family) (string, string) {
		return j.ifReached(g, f, g.Dir.Verb()+" reaches a family that is closed to "+cmp.Or(strings.Join(r.Profiles, ", "), "every profile"))
	},
}
