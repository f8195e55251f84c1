package mint

import (
	"time"

	"github.com/cotalctl/cotalctl/internal/contract"
)

// Claims are the content of a credential before it is signed.
type Claims struct {
	Payload   []byte // JSON, as a JWT carries it
	JWTBytes  int    // size of the JWT once signed
	PublicKey string // of the user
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
	return &Claims{Payload: payload, JWTBytes: encodedSize(len(payload)), PublicKey: user.public}, nil
}
