# METADATA
# description: |
#   Helpers that tell which subjects an entry allows. Every rule may import them.
package audit.lib

# scoped is true if the principal's permissions are in a signing key that the audit was not given.
scoped(p) if p.token.scoped

# allows returns the allow entries of a direction, or ">" if it has no allow list.
allows(d) := d.allow if not d.open

allows(d) := [{"pattern": ">", "queue": "", "text": ">", "rows": []}] if d.open

# publishes returns a subject in family, outside except, that allow entry e lets p publish after denies.
publishes(p, e, family, except) := w if {
	subject.overlaps(e.pattern, family)
	same_shape(p, e.pattern, family)
	denied := [d.pattern | some d in p.pub.deny]
	w := subject.witness(subject.intersect(e.pattern, family), array.concat(denied, except))
}

# subscribes is the same for subscriptions. A deny with a queue applies to that queue only.
subscribes(p, e, family, except) := w if {
	subject.overlaps(subject.widen(e.pattern), family)
	w := subject.witness(subject.intersect(admitted(p, e), family), array.concat(withheld(p, e), except))
}

# withheld returns the deny patterns that apply to the queue of e.
withheld(p, e) := [d.pattern | some d in p.sub.deny; withholds(d.queue, e.queue)]

# admitted returns the pattern that a subscribe entry allows before denies.
admitted(p, e) := widened(e.pattern, withheld(p, e))

withholds("", _) := true

withholds(deny, queue) if {
	deny != ""
	queue != ""
	subject.covers(deny, queue)
}

# widened turns a final * into >, because the server accepts that SUB unless a deny matches it.
widened(pattern, denied) := subject.widen(pattern) if not refused(pattern, denied)

widened(pattern, denied) := pattern if refused(pattern, denied)

refused(pattern, denied) if {
	wide := subject.widen(pattern)
	some deny in denied
	subject.matches(deny, wide)
}

long_ack := "$JS.ACK.*.*."

same_shape(_, pattern, family) if not other_shape(pattern, family)

# A grant that begins with the domain of the principal's server is for the long format.
same_shape(p, pattern, family) if {
	startswith(family, long_ack)
	startswith(pattern, concat("", ["$JS.ACK.", p.domain, "."]))
}

# other_shape is true if the patterns overlap only by accident: an ack grant for one stream in the short format (without domain and
# account) does not grant acks in the long format.
other_shape(pattern, family) if {
	startswith(family, long_ack)
	startswith(pattern, "$JS.ACK.")
	tokens := split(pattern, ".")
	count(tokens) in {4, 5}
	tokens[2] != "_" # the long format of a server without a domain
	tokens[count(tokens) - 1] == ">"
	every t in array.slice(tokens, 2, count(tokens) - 1) {
		literal(t)
	}
}

domain_api := "$JS.*.API."

# Likewise, $JS.FC.> is not the API of a JetStream domain named FC.
other_shape(pattern, family) if {
	startswith(family, domain_api)
	tokens := split(pattern, ".")
	count(tokens) > 2
	tokens[1] in {"API", "ACK", "FC", "EVENT", "SNAPSHOT"}
	tokens[2] != "API"
}

# literal is true for a single token without a wildcard.
literal(t) if {
	t != ""
	not regex.match(`[.*> \t\r\n\f]`, t)
}

# bound is true if the input describes the whole invariant (restated), and the invariant applies to p and does not exempt it.
# A principal without a known profile is treated as untrusted and is never exempt.
bound(inv, p) if {
	inv.restated
	about(inv.profiles, p.profile)
	not holder(inv.by, p.profile)
}

about([], _) := true

about(profiles, profile) if profile in profiles

about(profiles, "") if {
	some q in input.contract.profiles
	q.trust == "untrusted"
	q.name in profiles
}

holder(by, profile) if {
	profile != ""
	profile in by
}

# token_at returns the literal token of pattern at a position in family. It is undefined for a wildcard.
token_at(pattern, family, at) := t if {
	t := split(subject.intersect(pattern, family), ".")[at]
	literal(t)
}
