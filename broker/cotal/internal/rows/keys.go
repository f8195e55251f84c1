package rows

import (
	"strings"

	"github.com/cotalctl/cotalctl/wire"
)

// AuthBucket names the auth bucket of a space.
func AuthBucket(space string) string { return "cotal_auth_" + space }

// RecordsBucket names the records bucket of a space.
func RecordsBucket(space string) string { return "cotal_records_" + space }

// HeadKey is the key of an alias's [Head].
func HeadKey(p wire.Principal) string { return "lifecycle." + p.Dot() }

// Family is a gate and the credentials that are minted through it.
type Family struct{ Gate, prefix string }

// OfLifecycle is the family of a lifecycle.
func OfLifecycle(uid string) Family { return Family{"gate." + uid, "cred." + uid + "."} }

// OfInstance is the family of an endpoint's instance. The dots of the endpoint's name become _ (SPEC 13.2).
func OfInstance(endpoint, instance string) Family {
	name := strings.ReplaceAll(endpoint, ".", "_") + "." + instance
	return Family{"epgate." + name, "epcred." + name + "."}
}

// Cred is the key of a credential; for the id "*" it matches all.
func (f Family) Cred(id string) string { return f.prefix + id }

// ValidUID reports whether s can be a lifecycle UID or an instance id.
func ValidUID(s string) bool { return len(s) >= 26 && len(s) <= 32 && strings.Trim(s, lower) == "" }

// ValidID reports whether s can be the id of an operation, a credential, a session, a handle or a key.
func ValidID(s string) bool {
	return s != "" && len(s) <= 64 && strings.Trim(s, lower+"ABCDEFGHIJKLMNOPQRSTUVWXYZ_-") == ""
}

const lower = "abcdefghijklmnopqrstuvwxyz0123456789"

// ValidPrincipal reports whether s is <owner>.<actor>. The rules for owners exclude endpoint names such as com.acme.
func ValidPrincipal(s string) bool {
	p, err := wire.ParsePrincipal(s)
	return err == nil && wire.ValidOpenOwner(p.Owner)
}
