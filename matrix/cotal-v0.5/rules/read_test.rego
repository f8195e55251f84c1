package cotal.read_test

import data.cotal.lib_test as t
import data.cotal.read

found(grants, changes) := n if {
	c := t.contract(grants, changes)
	n := count(read.findings) with input.contract as c
}

test_untrusted if found([t.grant("guest", "consumer.next", "facts", {})], {}) == 1

test_trusted if found([t.grant("worker", "consumer.next", "facts", {})], {}) == 0

test_open_store if found([t.grant("guest", "consumer.next", "facts", {})], {"facts": {"closed": false}}) == 0

test_copy if found([t.grant("guest", "consumer.next", "facts", {})], {"facts": {"closed": false, "origins": ["records"]}}) == 1

test_appendix_b if {
	grants := [
		t.grant("agent", "consumer.next", "DM", {}),
		t.grant("admin", "consumer.create", "DM", {}),
	]
	found(grants, {}) == 0
}

test_beyond_appendix_b if found([t.grant("agent", "consumer.create", "DM", {})], {}) == 1

test_overlay_row if found([t.grant("guest", "consumer.next", "facts", {"overlay": true})], {}) == 0

test_overlay_profile if found([t.grant("guest", "consumer.next", "facts", {})], {"guest": {"overlay": true}}) == 0

test_overlay_store if found([t.grant("guest", "consumer.next", "facts", {})], {"facts": {"overlay": true}}) == 0

test_beside_overlay if found([t.grant("guest", "consumer.next", "facts", {})], {"ingress": {"overlay": true}}) == 1
