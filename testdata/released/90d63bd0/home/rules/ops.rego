# METADATA
# title: R001
# description: an untrusted credential publishes on the operations rail
# related_resources:
#   - ref: https://example.com/runbook
#     description: "runbook, page 3"
# custom:
#   severity: error
#   hint: remove the entry, or declare the profile trusted
package ops

import data.audit.lib

findings contains f if {
	some p in input.principals
	p.trust == "untrusted"
	some e in lib.allows(p.pub)
	w := lib.publishes(p, e, "app.*.ops.>", [])
	f := {
		"principal": p.id, "entry": e.text, "witness": w,
		"message": "publishes on the operations rail",
	}
}
