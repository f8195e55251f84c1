package cotal.sealed_test

import data.cotal.lib_test as t
import data.cotal.sealed

found(grants, changes) := n if {
	c := t.contract(grants, changes)
	n := count(sealed.findings) with input.contract as c
}

test_scan if {
	grants := [
		t.grant("scanner", "consumer.create", "facts", {"consumer": "cursor"}),
		t.grant("scanner", "stream.info", "facts", {}),
		t.grant("scanner", "write", "", {"subjects": ["$JS.API.INFO"]}),
		t.grant("scanner", "subscribe", "", {"subjects": ["_INBOX_c.>"]}),
	]
	found(grants, {"cursor": {"ephemeral": true, "config": {"ack_policy": "none", "mem_storage": true, "inactive_threshold": 1}}}) == 0
}

test_durable_scan if found([t.grant("scanner", "consumer.create", "facts", {"consumer": "cursor"})], {}) == 1

test_extra_grant if {
	grants := [
		t.grant("scanner", "consumer.create", "facts", {"consumer": "cursor"}),
		t.grant("scanner", "write", "facts", {}),
	]
	found(grants, {"cursor": {"ephemeral": true, "config": {"ack_policy": "none", "mem_storage": true, "inactive_threshold": 1}}}) == 1
}

test_two_scanners if {
	grants := [
		t.grant("scanner", "consumer.create", "facts", {"consumer": "cursor"}),
		t.grant("worker", "consumer.create", "facts", {"consumer": "cursor"}),
	]
	found(grants, {"cursor": {"ephemeral": true, "config": {"ack_policy": "none", "mem_storage": true, "inactive_threshold": 1}}, "worker": {"trust": "sealed"}}) == 2
}

test_other_pulls if {
	grants := [
		t.grant("scanner", "consumer.create", "facts", {"consumer": "cursor"}),
		t.grant("worker", "consumer.next", "facts", {"consumer": "cursor"}),
	]
	found(grants, {"cursor": {"ephemeral": true, "config": {"ack_policy": "none", "mem_storage": true, "inactive_threshold": 1}}}) == 1
}

test_other_creates if {
	grants := [
		t.grant("scanner", "consumer.create", "facts", {"consumer": "cursor"}),
		t.grant("worker", "consumer.create", "facts", {}),
	]
	found(grants, {"cursor": {"ephemeral": true, "config": {"ack_policy": "none", "mem_storage": true, "inactive_threshold": 1}}}) == 1
}

test_reader_durable if {
	grants := [
		t.grant("scanner", "consumer.create", "facts", {"consumer": "cursor"}),
		t.grant("setup", "consumer.create", "facts", {}),
		t.grant("worker", "consumer.next", "facts", {}),
	]
	found(grants, {"cursor": {"ephemeral": true, "config": {"ack_policy": "none", "mem_storage": true, "inactive_threshold": 1}}}) == 0
}
