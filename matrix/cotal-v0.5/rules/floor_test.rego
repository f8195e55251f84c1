package cotal.floor_test

import data.cotal.floor
import data.cotal.lib_test as t

found(grants, changes) := n if {
	c := t.contract(grants, changes)
	n := count(floor.findings) with input.contract as c
}

test_old if found([], {"floor": "2.9.25", "facts": {"config": {"allow_msg_schedules": true}}}) == 1

test_exact if found([], {"floor": "2.12", "facts": {"config": {"allow_msg_schedules": true}}}) == 0

test_new if found([], {"floor": "3.0", "facts": {"config": {"allow_msg_schedules": true}}}) == 0
