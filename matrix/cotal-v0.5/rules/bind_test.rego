package cotal.bind_test

import data.cotal.bind
import data.cotal.lib_test as t

found(grants, changes) := n if {
	c := t.contract(grants, changes)
	n := count(bind.findings) with input.contract as c
}

test_delete if {
	grants := [
		t.grant("setup", "consumer.create", "facts", {"subjects": ["$JS.API.CONSUMER.CREATE.S_a.d.cotal.a.x"]}),
		t.grant("worker", "consumer.delete", "facts", {"subjects": ["$JS.API.CONSUMER.DELETE.S_a.d"]}),
	]
	found(grants, {}) == 1
}

test_create if {
	grants := [
		t.grant("setup", "consumer.create", "facts", {"subjects": ["$JS.API.CONSUMER.CREATE.S_a.d.cotal.a.x"]}),
		t.grant("worker", "consumer.create", "facts", {"subjects": ["$JS.API.CONSUMER.CREATE.S_a.d.cotal.a.x"]}),
	]
	found(grants, {}) == 1
}

test_own_consumer if {
	grants := [
		t.grant("setup", "consumer.create", "facts", {"subjects": ["$JS.API.CONSUMER.CREATE.S_a.d.cotal.a.x"]}),
		t.grant("worker", "consumer.create", "facts", {"subjects": ["$JS.API.CONSUMER.CREATE.S_a.own.cotal.a.x"]}),
	]
	found(grants, {}) == 0
}

test_bind if {
	grants := [
		t.grant("setup", "consumer.create", "facts", {"subjects": ["$JS.API.CONSUMER.CREATE.S_a.d.cotal.a.x"]}),
		t.grant("worker", "consumer.next", "facts", {}),
	]
	found(grants, {}) == 0
}
