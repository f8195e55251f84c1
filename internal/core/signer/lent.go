package signer

import (
	"crypto"
	"crypto/ed25519"
	"fmt"
	"slices"
	"sync"
)

// lent has the signers of the library's calls that are running. They are known to the whole process, as an agent is, because a directory
// is opened in many places. Only a directory that refers to a key uses it.
var lent struct {
	sync.Mutex
	loans []*loan
}

type loan struct {
	signers []crypto.Signer
	keys    []ed25519.PublicKey
}

// PublicKeys returns the keys of signers, which must be Ed25519 keys.
func PublicKeys(signers []crypto.Signer) ([]ed25519.PublicKey, error) {
	keys := make([]ed25519.PublicKey, len(signers))
	for i, s := range signers {
		if s != nil {
			keys[i], _ = s.Public().(ed25519.PublicKey)
		}
		if len(keys[i]) != ed25519.PublicKeySize {
			return nil, fmt.Errorf("signer %d has no ed25519.PublicKey, and NATS knows no other kind", i)
		}
	}
	return keys, nil
}

// Lend lets signers sign for their keys, before any agent, until release is called. keys is the result of [PublicKeys].
func Lend(signers []crypto.Signer, keys []ed25519.PublicKey) (release func()) {
	l := &loan{signers, keys}
	lent.Lock()
	defer lent.Unlock()
	lent.loans = append(lent.loans, l)
	return func() {
		lent.Lock()
		defer lent.Unlock()
		lent.loans = slices.DeleteFunc(lent.loans, func(other *loan) bool { return other == l })
	}
}

func lentFor(raw ed25519.PublicKey) crypto.Signer {
	lent.Lock()
	defer lent.Unlock()
	for _, l := range lent.loans {
		if i := slices.IndexFunc(l.keys, func(k ed25519.PublicKey) bool { return k.Equal(raw) }); i >= 0 {
			return l.signers[i]
		}
	}
	return nil
}
