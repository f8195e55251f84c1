# METADATA
# title: COTAL-SENDER
# description: an untrusted profile can write in the name of another principal
# related_resources:
#   - ref: https://github.com/cotalctl/cotalctl/blob/main/conformance/README.md
#     description: §9 Profiles
# custom:
#   severity: error
#   hint: "put {owner}.{actor} or {cT} in the subject or key"
package cotal.sender

import data.cotal.lib

# §9: "Every grant below is keyed on the agent's principal <owner>.<actor>".
findings contains lib.finding(a, "is untrusted, but may publish on %s, which does not name the sender", [a.subjects[0]]) if {
	some a in lib.untrusted
	a.action == "write"
	not names_sender(lib.rows[a.row].placeholders)
	some s in a.subjects
	not startswith(s, "$JS.")
}

names_sender(names) if {
	"owner" in names
	"actor" in names
}

# A session has one caller (§13.6).
names_sender(names) if "sessionId" in names
