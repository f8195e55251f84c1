# METADATA
# title: R001
# description: an entry reaches the operations subjects
# custom:
#   severity: warning
package ops

import data.audit.lib

findings contains f if {
	some p in input.principals
	not lib.scoped(p)
	some e in lib.allows(p.pub)
	w := lib.publishes(p, e, data.closed, ["ops.open"])
	f := {"principal": p.id, "entry": e.text, "witness": w, "message": "publishes there"}
}

findings contains f if {
	some p in input.principals
	not lib.scoped(p)
	some e in lib.allows(p.sub)
	w := lib.subscribes(p, e, data.closed, [])
	f := {"principal": p.id, "entry": e.text, "witness": w, "message": "subscribes there", "severity": "note"}
}
