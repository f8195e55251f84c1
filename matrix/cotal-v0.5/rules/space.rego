# METADATA
# title: COTAL-SPACE
# description: a store or a grant reaches beyond its space
# related_resources:
#   - ref: https://github.com/cotalctl/cotalctl/blob/main/conformance/README.md
#     description: §3; §13.12 Per-space resources
# custom:
#   severity: error
#   hint: "put {space} in a store's name and begin its subjects with {P}; give $SYS only to system profiles"
package cotal.space

import data.cotal.lib

# §13.12 names all "Per-space resources" NAME_<space>.
findings contains {"store": id, "message": "has a name without the space, so two spaces would use the same name"} if {
	some id, s in lib.stores
	not regex.match(sprintf(`(^|[_-])%s($|[_-])`, [input.contract.space]), s.stream)
}

# §3: "Every wire subject is rooted at cotal.<space>".
findings contains {"store": id, "message": sprintf("captures %s, which is outside the space", [pattern])} if {
	some id, s in lib.stores
	not s.bucket
	some pattern in s.subjects
	not startswith(pattern, sprintf("cotal.%s.", [input.contract.space]))
}

# §9: "a space owns only its own account". §13.13: even "the auth process holds no $SYS".
findings contains lib.finding(a, "is not a system profile, but has a grant on $SYS", []) if {
	some action in ["write", "subscribe"]
	some a in lib.by_action[action]
	strings.any_prefix_match(a.subjects, "$SYS.")
	lib.profiles[a.profile].trust != "system"
	a.profile != "callout" # §10: it answers the server's authorization requests
}

# §3 also holds for the subjects that no store captures, whoever is declared to own them.
findings contains lib.finding(a, "has a grant on %s, which is outside the space", [s]) if {
	roots := [sprintf("cotal.%s.", [input.contract.space]), "$JS.", "$SYS.", "_INBOX_"]
	some a in lib.doing({"write", "subscribe"})
	a.store == ""
	some s in a.subjects
	not strings.any_prefix_match(s, roots)
}
