package wire

import (
	"crypto/sha256"
	"encoding/base32"
	"fmt"
	"strings"
)

// DeriveOwner returns the owner token that the authority plane assigns to an OIDC issuer and subject. The issuer is "" for a
// name that the operator chose. §2 leaves the derivation open.
func DeriveOwner(issuer, subject string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "5:owner%d:%s%d:%s", len(issuer), issuer, len(subject), subject))
	return "u_" + strings.ToLower(base32.StdEncoding.EncodeToString(sum[:])[:26])
}

// FullID returns owner.actor for an agent that was activated by its bare name. It returns a name that has an owner unchanged.
func FullID(name string) string {
	if strings.Contains(name, ".") {
		return name
	}
	return DeriveOwner("", name) + "." + name
}

// ShortID is the inverse of [FullID]. No other principal has the same short form, so it can stand for the sender of a message.
func ShortID(id string) string {
	if _, actor, _ := strings.Cut(id, "."); FullID(actor) == id {
		return actor
	}
	return id
}
