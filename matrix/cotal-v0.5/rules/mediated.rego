# METADATA
# title: COTAL-MEDIATED
# description: a profile can bypass a mediated writer
# related_resources:
#   - ref: https://github.com/cotalctl/cotalctl/blob/main/conformance/README.md
#     description: §13.9 The ownership matrix
# custom:
#   severity: error
#   hint: "remove the grant, and send the write to the mediator through an ingress or a request"
package cotal.mediated

import data.cotal.lib

# §13.9: "A mediated row means the raw storage grant is held only by a narrowly scoped writer principal".
findings contains lib.finding(a, "is untrusted, but holds a mediated write to %s", [a.store]) if {
	some a in lib.mediated_writes
	lib.profiles[a.profile].trust == "untrusted"
}

# The same clause forbids a direct row for the subjects of a mediated row.
findings contains lib.finding(a, "is untrusted, but may write subjects of %s that row %s mediates", [a.store, mediated.row]) if {
	some a in lib.writes
	lib.profiles[a.profile].trust == "untrusted"
	not a.store in {"CHAT", "DM", "TASK", "presence", "EPJ"} # Appendix B: every sender writes these as itself
	some mediated in lib.mediated_writes
	mediated.store == a.store
	mediated.row != a.row
	overlap(split(a.subjects[_], "."), split(mediated.subjects[_], "."))
}

# §13.9: the ingress is "the instance's ONLY path" to status writes, and facts come from the canonicalizer, not from the submitter.
findings contains lib.finding(a, "may write both the ingress %s and %s, which is decided from it", [ingress, store]) if {
	some [ingress, store] in lib.feeds
	some name in (lib.writers[ingress] & lib.writers[store])
	some a in lib.writes
	a.profile == name
	a.store == store
	not advisory(a)
}

# §13.9 Writer table: the contracts index is "explicitly advisory and non-authoritative".
advisory(a) if {
	a.store == "records"
	every s in a.subjects { split(s, ".")[2] == "contracts" }
}

# Some subject matches both lists of tokens.
overlap(a, b) if {
	last := min([count(a), count(b)]) - 1
	true in {count(a) == count(b), a[last] == ">", b[last] == ">"}
	every i in numbers.range(0, last) { count({a[i], b[i]} - {"*", ">"}) < 2 }
}
