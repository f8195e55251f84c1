# A small contract for the tests of all rules.
package cotal.lib_test

import data.cotal.lib

# One object serves as both a grant and its row.
grant(profile, action, store, more) := object.union(
	{
		"profile": profile, "profiles": [profile], "action": action, "store": store, "account": "space", "subjects": ["cotal.a.x"],
		"id": id, "row": id, "class": "direct", "why": "", "consumer": "", "placeholders": [],
	},
	more,
) if {
	id := concat("/", [profile, action, store])
}

trusts := {
	"guest": "untrusted", "agent": "untrusted", "admin": "untrusted", "worker": "single-purpose", "mediator": "single-purpose",
	"setup": "provisioning", "scanner": "sealed", "doctor": "system",
}

base_store := {
	"closed": true, "account": "space", "origins": [], "stream": "S_a", "subjects": ["cotal.a.x"],
	"config": {"max_age": 0, "retention": "limits"},
}

base_consumer := {"id": "cursor", "store": "facts", "config": {"max_deliver": -1, "ack_policy": "explicit"}}

# changes has the fields to replace, by the id of a profile, store or consumer.
contract(grants, changes) := {
	"space": "a", "floor": object.get(changes, "floor", "2.12"), "rows": grants, "access": grants,
	"profiles": [object.union(p, object.get(changes, name, {})) |
		some name, trust in trusts
		p := {"name": name, "trust": trust, "account": "space", "lifetime": "one-shot"}
	],
	"stores": [object.union_n([base_store, {"id": id}, object.get(changes, id, {})]) | some id in ["facts", "ingress", "records", "DM"]],
	"consumers": [object.union(base_consumer, object.get(changes, "cursor", {}))],
}

# The mediator decides a store from the ingress that the worker writes.
pipeline(store) := [
	grant("worker", "write", "ingress", {}),
	grant("mediator", "consumer.next", "ingress", {}),
	grant("mediator", "write", store, {"class": "mediated"}),
]

test_feeds if {
	c := contract(pipeline("facts"), {})
	lib.feeds == {["ingress", "facts"]} with input.contract as c
}
