package cotal.retention_test

import data.cotal.lib_test as t
import data.cotal.retention

found(grants, changes) := n if {
	c := t.contract(grants, changes)
	n := count(retention.findings) with input.contract as c
}

test_writer_purges if found(array.concat(t.pipeline("facts"), [t.grant("mediator", "stream.purge", "facts", {})]), {}) == 1

test_other_purges if found(array.concat(t.pipeline("facts"), [t.grant("setup", "stream.purge", "facts", {})]), {}) == 0

test_shorter if found(t.pipeline("facts"), {"facts": {"config": {"max_age": 1}}, "ingress": {"config": {"max_age": 2}}}) == 1

test_unlimited_ingress if found(t.pipeline("facts"), {"facts": {"config": {"max_age": 1}}}) == 1

test_longer if found(t.pipeline("facts"), {"facts": {"config": {"max_age": 3}}, "ingress": {"config": {"max_age": 2}}}) == 0
