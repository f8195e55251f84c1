package invariants

import (
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

var exclusiveWrite = &Kind{
	Fix:   "remove the entry, or name the profile in the invariant's by: if it is a writer",
	title: func(inv *contract.Invariant) string { return may("publish", inv.By) + " on " + familiesText(inv) },
	entry: func(j *run, r *Rule, g subject.Grant, f *Family) (string, string) {
		return j.ifReached(g, f, "publishes on subjects that are for "+only(r.By))
	},
}

var exclusiveRead = &Kind{
	Fix:         "remove the entry, or name the profile in the invariant's by: if it is a reader",
	direction:   contract.DirSubscribe,
	title:       func(inv *contract.Invariant) string { return may("subscribe", inv.By) + " on " + familiesText(inv) },
	alsoHolders: func(r *Rule) bool { return r.Queued },
	entry: func(j *run, r *Rule, g subject.Grant, f *Family) (string, string) {
		if r.heldBy(j.Grantee) {
			return wrongQueue(j, r, g, f)
		}
		return j.ifReached(g, f, "subscribes on subjects that are for "+only(r.By))
	},
}
