# METADATA
# title: COTAL-FENCE
# description: a get does not fit its purpose or its holder
# related_resources:
#   - ref: https://github.com/cotalctl/cotalctl/blob/main/conformance/README.md
#     description: §13.9 Read service
# custom:
#   severity: error
#   hint: "give gets to single-purpose profiles; fence by msg-get on the original store, and read other data through a pre-created durable"
package cotal.fence

import data.cotal.lib

fencing := {"fencing", "cas-pinning"}

gets := lib.doing({"stream.msg-get", "stream.direct-get"})

# §13.9: raw read authority "stays with trusted single-purpose infra principals". COTAL-READ reports untrusted profiles.
findings contains lib.finding(a, "is not single-purpose, but may get messages of %s", [a.store]) if {
	some a in gets
	not lib.profiles[a.profile].trust in {"single-purpose", "untrusted"}
	lib.control[a.store]
	[a.profile, a.store] != ["provisioner", "acl"] # it writes the ACL rows
}

# §13.9: "Every OTHER subject-scoped read is NON-fencing and uses the last-by-subject DIRECT.GET".
# A store without allow_direct has no other get, so any purpose is accepted there.
findings contains lib.finding(a, "may get any message of %s, but states no fencing or cas-pinning purpose", [a.store]) if {
	some a in lib.by_action["stream.msg-get"]
	not fencing[lib.rows[a.row].why]
	lib.control[a.store]
	lib.stores[a.store].config.allow_direct
	[a.profile, a.store] != ["read-mediator", "EPF"] # it looks up facts for callers
}

# §13.9: "a client MUST NOT let a fencing read silently ride Direct Get".
findings contains lib.finding(a, "makes a fencing read of %s by direct get, which a follower can answer", [a.store]) if {
	some a in lib.by_action["stream.direct-get"]
	fencing[lib.rows[a.row].why]
}

# §13.9: a fencing read is served by the authoritative store, "never a mirror, a sourced stream, or a cross-space replica".
findings contains lib.finding(a, "makes a fencing read of %s, which copies %s and can lag behind it", [a.store, origin]) if {
	some a in gets
	some origin in lib.stores[a.store].origins
	fencing[lib.rows[a.row].why]
}
