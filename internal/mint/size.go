package mint

import (
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/contract"
)

// Size returns the length of the JWT that minting the set would give. It needs no key, ignores the gate and also works for sealed profiles.
func Size(set *compile.PermissionSet, profile *contract.Profile, tags []string) (int, error) {
	key := strings.Repeat("A", keySize)
	i := &Issuer{public: key, account: key[1:] + "B"} // two different keys, as with a signing key
	t := terms{issued: someTime, expires: someTime, subs: noLimit}
	if profile.Subs > 0 {
		t.subs = profile.Subs
	}
	if profile.Lifetime.Class == contract.LifetimeNone {
		t.expires = 0
	}
	buffer := make([]byte, 0, 1024+80*(len(set.Pub.Allow)+len(set.Sub.Allow))) // enough for most sets
	payload, err := i.appendPayload(buffer, &Request{Set: set, Profile: profile, Name: profile.Name, Tags: tags}, t, key)
	if err != nil {
		return 0, err
	}
	return encodedSize(len(payload)), nil
}

const (
	keySize  = 56         // length of an encoded public key
	someTime = 1700000000 // ten digits, until 2286
)
