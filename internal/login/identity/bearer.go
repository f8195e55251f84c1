package identity

import (
	"crypto/sha256"
	"fmt"
	"maps"
)

// Bearer is a static secret, of which only a hash is kept.
type Bearer struct {
	Name   string
	SHA256 [32]byte
	Claims map[string]any
}

// Identity returns the identity of a client that presents this secret.
func (b Bearer) Identity(issuer string) Identity {
	claims := map[string]any{}
	maps.Copy(claims, b.Claims)
	claims["sub"] = b.Name
	return Identity{Issuer: issuer, Subject: b.Name, Claims: claims}
}

func (i Issuer) checkBearers(earlier []Issuer) error {
	owners := map[[32]byte]string{}
	for _, other := range earlier {
		for _, b := range other.Bearers {
			owners[b.SHA256] = other.Name
		}
	}
	for _, b := range i.Bearers {
		if b.Name == "" || b.SHA256 == [32]byte{} || b.SHA256 == sha256.Sum256(nil) {
			return fmt.Errorf("bearer %q needs a name and the hash of a non-empty secret", b.Name)
		}
		if owner, taken := owners[b.SHA256]; taken {
			return fmt.Errorf("bearer %s has the same secret as a bearer of issuer %s", b.Name, owner)
		}
		owners[b.SHA256] = i.Name
	}
	return nil
}
