package cotal.mediated_test

import data.cotal.lib_test as t
import data.cotal.mediated

found(grants, changes) := n if {
	c := t.contract(grants, changes)
	n := count(mediated.findings) with input.contract as c
}

test_untrusted_mediator if found([t.grant("guest", "write", "facts", {"class": "mediated"})], {}) == 1

test_pipeline if found(t.pipeline("facts"), {}) == 0

test_same_subjects if {
	grants := array.concat(t.pipeline("facts"), [t.grant("guest", "write", "facts", {"subjects": ["cotal.>"]})])
	found(grants, {}) == 1
}

test_other_subjects if {
	grants := array.concat(t.pipeline("facts"), [t.grant("guest", "write", "facts", {"subjects": ["cotal.a.y", "cotal.a.x.>"]})])
	found(grants, {}) == 0
}

test_both_sides if found(array.concat(t.pipeline("facts"), [t.grant("worker", "write", "facts", {})]), {}) == 1

test_contracts_index if {
	grants := array.concat(t.pipeline("records"), [t.grant("worker", "write", "records", {"subjects": ["$KV.b.contracts.e"]})])
	found(grants, {}) == 0
}
