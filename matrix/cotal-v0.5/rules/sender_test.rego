package cotal.sender_test

import data.cotal.lib_test as t
import data.cotal.sender

found(grants, changes) := n if {
	c := t.contract(grants, changes)
	n := count(sender.findings) with input.contract as c
}

test_owner_only if found([t.grant("guest", "write", "facts", {"placeholders": ["owner"]})], {}) == 1

test_owner_and_actor if found([t.grant("guest", "write", "facts", {"placeholders": ["owner", "actor"]})], {}) == 0

test_session if found([t.grant("guest", "write", "facts", {"placeholders": ["sessionId"]})], {}) == 0

test_api if found([t.grant("guest", "write", "", {"subjects": ["$JS.API.INFO"]})], {}) == 0

test_trusted if found([t.grant("worker", "write", "facts", {})], {}) == 0
