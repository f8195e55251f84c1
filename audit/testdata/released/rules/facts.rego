# METADATA
# title: R002
# description: facts of the input document
# custom:
#   severity: warning
package facts

findings contains {"principal": p.id, "message": message} if {
	some p in input.principals
	p.token.expires == 0
	message := json.marshal([p.profile, p.trust, p.account, p.token.conn_types, input.now - p.token.issued, p.pub.open])
}

findings contains {"row": r.id, "message": concat(" ", r.residuals)} if {
	some r in input.contract.rows
	count(r.residuals) > 0
}

findings contains {"principal": p.id, "message": e.text} if {
	some p in input.principals
	some e in p.sub.allow
	not subject.plain(e.pattern)
	subject.covers("a.>", e.pattern)
	subject.matches("a.*", e.pattern)
}
