# METADATA
# title: R003
# description: an entry reaches a family that is closed
# related_resources:
#   - ref: docs/audit.md
#     description: "the contract"
# custom:
#   severity: error
package never

import data.audit.lib

findings contains f if {
	some p in input.principals
	not lib.scoped(p)
	entries := lib.allows(p.pub)
	patterns := [e.pattern | some e in entries]
	some m in p.spaces
	some s in input.spaces
	s.name == m.space
	some inv in s.invariants
	inv.kind == "never"
	lib.bound(inv, p)
	some hit in subject.pairs(patterns, inv.families)
	e := entries[hit[0]]
	family := inv.families[hit[1]]
	w := lib.publishes(p, e, family, [])
	f := {"principal": p.id, "entry": e.text, "witness": w, "message": "publish reaches a closed family"}
}

findings contains f if {
	some p in input.principals
	not lib.scoped(p)
	entries := lib.allows(p.sub)
	patterns := [subject.widen(e.pattern) | some e in entries]
	some m in p.spaces
	some s in input.spaces
	s.name == m.space
	some inv in s.invariants
	inv.kind == "never"
	lib.bound(inv, p)
	some hit in subject.pairs(patterns, inv.families)
	e := entries[hit[0]]
	family := inv.families[hit[1]]
	w := lib.subscribes(p, e, family, [])
	f := {"principal": p.id, "entry": e.text, "witness": w, "message": "subscribe reaches a closed family"}
}
