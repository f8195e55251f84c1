# METADATA
# title: COTAL-READ
# description: an untrusted profile reads a closed store through JetStream
# related_resources:
#   - ref: https://github.com/cotalctl/cotalctl/blob/main/conformance/README.md
#     description: §13.9 Mediated reads
# custom:
#   severity: error
#   hint: "remove the grant, and serve the data through the read mediator"
package cotal.read

import data.cotal.lib

# An acknowledgement can ask for the next message, so it is a read too.
reads := {"consumer.create", "consumer.next", "consumer.ack", "stream.msg-get", "stream.direct-get", "stream.snapshot"}

bind := {"consumer.next", "consumer.ack"}

# The messaging reads that Appendix B grants.
exceptions := {"agent": {"DM": bind, "DLV": bind, "TASK": bind}, "admin": {"DM": {"consumer.create", "consumer.next", "consumer.ack"}}}

# §13.9: "No untrusted capability holder is granted any raw JetStream read of a control-surface stream".
findings contains lib.finding(a, "is untrusted, but may read %s by %s", [a.store, a.action]) if {
	some a in lib.untrusted
	lib.closed[a.store]
	reads[a.action]
	not exceptions[a.profile][a.store][a.action]
}
