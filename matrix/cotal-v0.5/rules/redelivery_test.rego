package cotal.redelivery_test

import data.cotal.lib_test as t
import data.cotal.redelivery

found(grants, changes) := n if {
	c := t.contract(grants, changes)
	n := count(redelivery.findings) with input.contract as c
}

test_durable if found([], {}) == 0

test_limit if found([], {"cursor": {"config": {"max_deliver": 3}}}) == 1

test_no_ack if found([], {"cursor": {"config": {"ack_policy": "none"}}}) == 1

test_ephemeral if {
	grants := []
	found(grants, {"cursor": {"ephemeral": true, "config": {"ack_policy": "none", "mem_storage": true, "inactive_threshold": 1}}}) == 0
}

test_overlay if found([], {"cursor": {"config": {"max_deliver": 3}}, "facts": {"overlay": true}}) == 0

pull := t.grant("worker", "consumer.next", "facts", {"consumer": "cursor"})

test_pull_only if found([pull], {}) == 1

test_pull_and_ack if found([pull, t.grant("worker", "consumer.ack", "facts", {})], {}) == 0
