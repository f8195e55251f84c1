package rows

import (
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// HeadKey is the key of an alias's [Head].
func HeadKey(p wire.Principal) string { return ep.MappingKey(p.Dot()) }

// Family is a gate and the credentials that are minted through it.
type Family struct{ Gate, prefix string }

// OfLifecycle is the family of a lifecycle.
func OfLifecycle(uid string) Family { return Family{"gate." + uid, "cred." + uid + "."} }

// OfInstance is the family of an endpoint's instance. The dots of the endpoint's name become _ (SPEC 13.2).
func OfInstance(endpoint, instance string) Family {
	name := ep.Token(endpoint) + "." + instance
	return Family{"epgate." + name, "epcred." + name + "."}
}

// Cred returns the key of a credential's entry. For the id "*" it returns a pattern that matches the whole family.
func (f Family) Cred(id string) string { return f.prefix + id }

// ValidPrincipal reports whether s is <owner>.<actor>. The rules for owners exclude endpoint names such as com.acme.
func ValidPrincipal(s string) bool {
	p, err := wire.ParsePrincipal(s)
	return err == nil && wire.ValidOpenOwner(p.Owner)
}
