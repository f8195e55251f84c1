package cotal.account_test

import data.cotal.account
import data.cotal.lib_test as t

found(grants, changes) := n if {
	c := t.contract(grants, changes)
	n := count(account.findings) with input.contract as c
}

test_outside if found([t.grant("worker", "write", "facts", {})], {"worker": {"account": "authority"}}) == 1

test_inside if {
	grants := [t.grant("worker", "write", "facts", {"account": "authority"})]
	found(grants, {"worker": {"account": "authority"}, "facts": {"account": "authority"}}) == 0
}

test_public_feed if {
	grants := [
		t.grant("worker", "write", "facts", {}),
		t.grant("guest", "consumer.next", "facts", {}),
	]
	found(grants, {"worker": {"account": "authority"}}) == 0
}

test_share if found([t.grant("", "", "", {"from": "authority"})], {}) == 1

test_share_from_space if found([t.grant("", "", "", {"from": "space"})], {}) == 0

test_write_in_other_account if found([t.grant("worker", "write", "facts", {})], {"facts": {"account": "authority"}}) == 1
