package wire

import (
	"crypto/sha256"
	"encoding/base32"
	"fmt"
	"strings"
)

// DeriveOwner is the owner token that this project's authority plane gives to a subject of an issuer. The issuer is "" for a
// name that the operator chose. §2 leaves the derivation open.
func DeriveOwner(issuer, subject string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "5:owner%d:%s%d:%s", len(issuer), issuer, len(subject), subject))
	return "u_" + strings.ToLower(base32.StdEncoding.EncodeToString(sum[:])[:26])
}

// FullID is the principal of an agent that was activated by its bare name. An id that has an owner stays as it is.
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
