package cbqs

import (
	"bytes"
	"crypto/ed25519"
	"encoding/hex"

	"filippo.io/edwards25519"
)

// algEd25519 is the only algorithm tag of a SigningPublicKey.
const algEd25519 = 1

// Key is an Ed25519 public key. On the wire and in its text, which is 0x01 and 64 hex digits, the algorithm tag comes first.
type Key [32]byte

// Signature is an Ed25519 signature of a 32-byte digest.
type Signature [64]byte

// KeyOf returns the public key of a private key.
func KeyOf(private ed25519.PrivateKey) Key { return Key(private.Public().(ed25519.PublicKey)) }

// Sign signs a digest. Like ed25519.Sign, it panics if the key has the wrong length.
func Sign(private ed25519.PrivateKey, digest ID) Signature {
	return Signature(ed25519.Sign(private, digest[:]))
}

// Valid reports whether k is the canonical encoding of a point that is not of small order. An invalid key verifies no signature.
func (k Key) Valid() bool { return strictPoint(k[:]) }

// Verify checks a signature strictly (§4). The standard library checks the equation and that S is canonical, but it accepts a key
// of small order, for which anyone can sign.
func (k Key) Verify(digest ID, sig Signature) bool {
	return k.Valid() && strictPoint(sig[:32]) && ed25519.Verify(k[:], digest[:], sig[:])
}

func strictPoint(b []byte) bool {
	p, err := new(edwards25519.Point).SetBytes(b)
	return err == nil && bytes.Equal(p.Bytes(), b) && p.MultByCofactor(p).Equal(edwards25519.NewIdentityPoint()) == 0
}

// HolderID returns the id by which a broker counts the leases and the append rate of the key's holder (§7).
func (k Key) HolderID() ID { return Hash([]byte(DomainHolderID), []byte{algEd25519}, k[:]) }

// String returns the text form.
func (k Key) String() string { return "0x01" + hex.EncodeToString(k[:]) }

// MarshalText returns the text form.
func (k Key) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

// UnmarshalText reads the text form. It does not check whether the key is Valid.
func (k *Key) UnmarshalText(text []byte) error { return readHex(k[:], text, "0x01") }
