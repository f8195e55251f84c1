package mint

import (
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Size returns the length of the JWT that minting the set would give. It needs no key, ignores the gate and also works for sealed profiles.
func Size(set *compile.PermissionSet, profile *contract.Profile, tags []string) (int, error) {
	key := strings.Repeat("A", nkeyText)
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

const someTime = 1700000000 // ten digits, until 2286

// Claims are the content of a credential before it is signed.
type Claims struct {
	Payload  []byte // JSON, as a JWT carries it
	JWTBytes int    // size of the JWT once signed
}

// Claims returns the claims that Mint would sign. Since nothing is signed, it also works above the size gate and for sealed profiles,
// including those without an expiry.
func (i *Issuer) Claims(r Request) (*Claims, error) {
	never := r.Profile != nil && r.Profile.Lifetime.Class == contract.LifetimeNone
	if never || r.Profile != nil && r.Profile.Trust == contract.TrustSealed {
		open := *r.Profile
		open.Trust = contract.TrustSinglePurpose
		if never {
			open.Lifetime, r.TTL = contract.Lifetime{Class: contract.LifetimeOneShot, Default: time.Minute}, 0
		}
		r.Profile = &open
	}
	terms, err := r.check()
	if err != nil {
		return nil, err
	}
	if never {
		terms.expires = 0
	}
	user, err := newUser(r.UserSeed, r.UserPublic)
	if err != nil {
		return nil, err
	}
	payload, err := i.appendPayload(nil, &r, terms, user.public)
	if err != nil {
		return nil, err
	}
	return &Claims{Payload: payload, JWTBytes: encodedSize(len(payload))}, nil
}

// WithContractTag appends the tag that names the contract. It adds none for a policy, or for a profile that uses the tag's name
// itself, because the broker would then put the contract's name into subjects.
func WithContractTag(c *contract.Contract, p *contract.Profile, tags []string) []string {
	if c.Policy || contract.OwnsTag(p) {
		return tags
	}
	return append(slices.Clip(tags), contract.Tag+":"+c.Name)
}

// Measure returns the tags that minting writes for a set, and the size of its JWT. The contract's tag is left out if it does not fit the gate.
func Measure(c *contract.Contract, p *contract.Profile, set *compile.PermissionSet, tags []string) ([]string, int, error) {
	tagged := WithContractTag(c, p, tags)
	size, err := Size(set, p, tagged)
	if err == nil && size <= c.GateOf(p) {
		return tagged, size, nil
	}
	size, err = Size(set, p, tags)
	return tags, size, err
}
