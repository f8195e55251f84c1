package cotal.space_test

import data.cotal.lib_test as t
import data.cotal.space

found(grants, changes) := n if {
	c := t.contract(grants, changes)
	n := count(space.findings) with input.contract as c
}

test_inside if found([], {}) == 0

test_name if found([], {"facts": {"stream": "data"}}) == 1

test_subjects if found([], {"facts": {"subjects": ["cotal.*.x"]}}) == 1

test_sys if found([t.grant("worker", "write", "", {"subjects": ["$SYS.x"]})], {}) == 1

test_system_profile if found([t.grant("doctor", "write", "", {"subjects": ["$SYS.x"]})], {}) == 0

test_rail_outside if found([t.grant("worker", "write", "", {"subjects": ["metrics.x"]})], {}) == 1

test_rail_inside if found([t.grant("worker", "write", "", {})], {}) == 0
