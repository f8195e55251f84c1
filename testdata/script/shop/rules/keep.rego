# METADATA
# title: SHOP-KEEP
# description: messages can be deleted
# custom:
#   severity: error
package shop.keep

findings contains {"store": s.id, "message": "lets messages be deleted"} if {
	some s in input.contract.stores
	not s.config.deny_delete
}
