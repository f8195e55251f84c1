# METADATA
# title: COTAL-BIND
# description: a profile can replace a consumer that it should only bind
# related_resources:
#   - ref: https://github.com/cotalctl/cotalctl/blob/main/conformance/README.md
#     description: §13.9 Consumer-name grammar
# custom:
#   severity: error
#   hint: "leave create and delete to a provisioning profile; give the reader only info, next and ack"
package cotal.bind

import data.cotal.lib

# The name follows the stream in a create or delete request. Names also match a row that does not refer to the declared consumer.
names(a) := {[a.store, split(s, ".")[5]] | some s in a.subjects}

precreated := {name |
	some a in lib.by_action["consumer.create"]
	lib.profiles[a.profile].trust == "provisioning"
	some name in names(a)
}

# §13.9: a durable is "pre-created by the provisioner", and "the holder receives BIND-ONLY grants (INFO/MSG.NEXT/ACK, never CREATE or DELETE)".
findings contains lib.finding(a, "has %s on a durable of %s that the provisioner creates", [a.action, a.store]) if {
	some a in lib.doing({"consumer.create", "consumer.delete"})
	lib.profiles[a.profile].trust != "provisioning"
	names(a) & precreated != set()
}
