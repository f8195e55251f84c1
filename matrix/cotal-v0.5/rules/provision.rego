# METADATA
# title: COTAL-PROVISION
# description: provisioning is not separate from the use of a store
# related_resources:
#   - ref: https://github.com/cotalctl/cotalctl/blob/main/conformance/README.md
#     description: App. B Scoped host profiles
# custom:
#   severity: error
#   hint: "manage stores with a one-shot provisioning profile, and consume with a single-purpose profile"
package cotal.provision

import data.cotal.lib

# App. B: the provisioner is an "ephemeral onboarding authority", and the deprovisioner is "minted per teardown".
findings contains {"profile": name, "message": "is a provisioning profile, but is not one-shot"} if {
	some name in lib.trust("provisioning")
	lib.profiles[name].lifetime != "one-shot"
}

# App. B: a host profile has "only the verbs its function needs and none other".
findings contains lib.finding(a, "is a provisioning profile, but may consume from %s", [a.store]) if {
	some a in lib.doing({"consumer.next", "consumer.ack"})
	lib.profiles[a.profile].trust == "provisioning"
}

# §13.9: "stream lifecycle belongs to space setup under operator provisioning authority only".
findings contains lib.finding(a, "is not a provisioning profile, but has %s on %s", [a.action, a.store]) if {
	some a in lib.doing({"stream.create", "stream.update", "stream.delete", "stream.restore"})
	lib.profiles[a.profile].trust != "provisioning"
}
