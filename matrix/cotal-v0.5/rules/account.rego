# METADATA
# title: COTAL-ACCOUNT
# description: authority reaches outside its account
# related_resources:
#   - ref: https://github.com/cotalctl/cotalctl/blob/main/conformance/README.md
#     description: §9 Consumer-delivery confused deputy; Choice 15
# custom:
#   severity: error
#   hint: "place the store and its grants in the authority account, and share nothing from it"
package cotal.account

import data.cotal.lib

# §9: the server delivers to "a caller-chosen destination the broker does NOT confine". Only an account confines it (Choice 15).
# A store that has subscribers or untrusted readers must stay in their account.
findings contains {"store": id, "message": "is written only by profiles of the authority account, but is not in that account"} if {
	some id, s in lib.stores
	s.account != "authority"
	{lib.profiles[name].account | some name in lib.writers[id]} == {"authority"}
	not s.owners.subscribe
	not id in {a.store | some a in lib.untrusted}
}

# The same risk applies to an export.
findings contains {"row": id, "message": "shares subjects of the authority account with another account"} if {
	some id
	lib.rows[id].from == "authority"
}

# A write in another account never reaches the store.
findings contains lib.finding(a, "writes %s in account %s, but the store is in account %s", [a.store, a.account, account]) if {
	some a in lib.writes
	account := lib.stores[a.store].account
	a.account != account
}
