package cotal.fence_test

import data.cotal.fence
import data.cotal.lib_test as t

found(grants, changes) := n if {
	c := t.contract(grants, changes)
	n := count(fence.findings) with input.contract as c
}

test_provisioning_get if found([t.grant("setup", "stream.msg-get", "facts", {})], {}) == 1

test_single_purpose_get if found([t.grant("worker", "stream.msg-get", "facts", {"why": "data"})], {}) == 0

test_no_purpose if {
	grants := [t.grant("worker", "stream.msg-get", "facts", {"why": "data"})]
	found(grants, {"facts": {"config": {"allow_direct": true}}}) == 1
}

test_purpose if {
	grants := [t.grant("worker", "stream.msg-get", "facts", {"why": "fencing"})]
	found(grants, {"facts": {"config": {"allow_direct": true}}}) == 0
}

test_direct_fence if found([t.grant("worker", "stream.direct-get", "facts", {"why": "fencing"})], {}) == 1

test_direct_data if found([t.grant("worker", "stream.direct-get", "facts", {"why": "data"})], {}) == 0

test_fence_on_copy if {
	grants := [t.grant("worker", "stream.msg-get", "facts", {"why": "fencing"})]
	found(grants, {"facts": {"origins": ["records"]}}) == 1
}

test_data_on_copy if found([t.grant("worker", "stream.msg-get", "facts", {"why": "data"})], {"facts": {"origins": ["records"]}}) == 0
