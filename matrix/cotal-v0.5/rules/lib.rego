# Indexes that the rules share. They leave out everything that an overlay adds.
package cotal.lib

profiles := {p.name: p | some p in input.contract.profiles; not p.overlay}

stores := {s.id: s | some s in input.contract.stores; not s.overlay}

rows := {r.id: r | some r in input.contract.rows; not r.overlay}

# The stores that are closed, and the stores that copy a closed store.
closed := {id |
	some id, s in stores
	some origin in array.concat([id], s.origins)
	stores[origin].closed
}

# The control surface (§13.12) and the other stores that authorize: all closed stores except the messaging streams of §8.
control := closed - {"DM", "TASK", "INBOX", "DLV"}

trust(level) := {name | some name, p in profiles; p.trust == level}

# The grants of some profiles.
held_by(names) := [a | some a in grants; names[a.profile]]

# The grants of some actions.
doing(actions) := [a | some action in actions; some a in by_action[action]]

untrusted := held_by(trust("untrusted"))

writes := [a | some a in by_action.write; a.store != ""]

writers := {id: names | some id, _ in stores; names := {a.profile | some a in writes; a.store == id}}

mediated_writes := [a | some a in writes; rows[a.row].class == "mediated"]

# The pairs [ingress, store]: a mediator pulls what other profiles write directly to a control stream, and writes the store.
# EPE is not an ingress, because its events are never facts (§13.4).
feeds := {[pull.store, write.store] |
	direct := {a.store | some a in writes; rows[a.row].class == "direct"}
	ingress := (direct & control) - {"EPE"}
	some pull in by_action["consumer.next"]
	ingress[pull.store]
	not stores[pull.store].bucket
	writers[pull.store] != {pull.profile}
	some write in mediated_writes
	write.profile == pull.profile
	write.store != pull.store
	control[write.store]
}

# A finding on the row of a grant. If the row has several profiles, the message says which one is meant.
finding(a, format, values) := {"row": a.row, "message": sprintf("%s (profile %s)", [sprintf(format, values), a.profile])} if {
	count(rows[a.row].profiles) > 1
} else := {"row": a.row, "message": sprintf(format, values)}

# OPA indexes the inner comprehension, so it reads the grants only once. Keep its form.
by_action := {action: list |
	some action in {name | name := grants[_].action}
	list := [a | some a in grants; a.action == action]
}

# A contract without an overlay needs no filter.
grants := input.contract.access if {
	count(rows) == count(input.contract.rows)
	count(profiles) == count(input.contract.profiles)
	count(stores) == count(input.contract.stores)
} else := [a |
	declared := object.keys(stores) | {""}
	some a in input.contract.access
	rows[a.row]
	profiles[a.profile]
	declared[a.store]
]
