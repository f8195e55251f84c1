package cotal.provision_test

import data.cotal.lib_test as t
import data.cotal.provision

found(grants, changes) := n if {
	c := t.contract(grants, changes)
	n := count(provision.findings) with input.contract as c
}

test_standing if found([], {"setup": {"lifetime": "standing"}}) == 1

test_one_shot if found([], {}) == 0

test_consumes if found([t.grant("setup", "consumer.next", "facts", {})], {}) == 1

test_creates_consumer if found([t.grant("setup", "consumer.create", "facts", {})], {}) == 0

test_worker_updates if found([t.grant("worker", "stream.update", "facts", {})], {}) == 1

test_setup_updates if found([t.grant("setup", "stream.update", "facts", {})], {}) == 0
