package mint

import (
	"crypto/sha256"

	"github.com/nats-io/nkeys"
)

// The labels that the keys of every fixture are derived from.
const (
	fixtureLabel   = "cotalctl fixture: "
	fixtureAccount = "account"
	fixtureSigner  = "account signing key"
)

// FixtureSeed derives a raw 32-byte seed from a label. The seed is not secret.
func FixtureSeed(label string) []byte {
	sum := sha256.Sum256([]byte(fixtureLabel + label))
	return sum[:]
}

// FixtureIssuer returns the issuer of fixtures. Its keys, [contract.FixtureSigner] and [contract.FixtureAccount], are deliberately public.
func FixtureIssuer() (*Issuer, error) {
	account, err := nkeys.FromRawSeed(nkeys.PrefixByteAccount, FixtureSeed(fixtureAccount))
	if err != nil {
		return nil, err
	}
	public, err := account.PublicKey()
	if err != nil {
		return nil, err
	}
	seed, err := nkeys.EncodeSeed(nkeys.PrefixByteAccount, FixtureSeed(fixtureSigner))
	if err != nil {
		return nil, err
	}
	return makeIssuer(seed, public)
}
