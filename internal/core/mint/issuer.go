package mint

import (
	"crypto"
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"slices"
	"sync"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Issuer signs user credentials for one account. It is safe for concurrent use.
type Issuer struct {
	public   string        // public half of the signing key
	account  string        // identity key of the account
	audience string        // name of the account in a server configuration, for an auth callout
	signer   crypto.Signer // Ed25519
	pool     sync.Pool     // holds *scratch
}

// NewIssuer returns an issuer for a signing seed ("SA…") and the account's public identity key ("A…"). The seed must be the identity key's
// own or that of a signing key of the account; only the server checks that. The seed is decoded once, whereas nkeys would derive the key
// for every signature. Fixture keys are refused because they are public.
func NewIssuer(signingSeed []byte, account string) (*Issuer, error) {
	return unlessFixture(makeIssuer(signingSeed, account))
}

// NewSignerIssuer is [NewIssuer] for an Ed25519 key whose seed is elsewhere.
func NewSignerIssuer(key crypto.Signer, account string) (*Issuer, error) {
	return unlessFixture(issuerOf(key, account))
}

func unlessFixture(i *Issuer, err error) (*Issuer, error) {
	if err == nil && (contract.IsFixtureKey(i.public) || contract.IsFixtureKey(i.account)) {
		return nil, refuse("the signing key is a key of the fixtures, so it is not secret",
			"anyone can sign with it: give the account a new identity and signing key")
	}
	return i, err
}

// NewConfigIssuer signs for the auth callout of a server without an operator. Such a server takes the user's account from the claim
// "aud", by its name in the configuration, and refuses the claim "issuer_account".
func NewConfigIssuer(issuerSeed []byte, accountName string) (*Issuer, error) {
	pair, err := nkeys.FromSeed(issuerSeed)
	if err != nil {
		return nil, fmt.Errorf("issuer seed: %w", err)
	}
	public, err := pair.PublicKey()
	if err != nil {
		return nil, fmt.Errorf("issuer seed: %w", err)
	}
	i, err := NewIssuer(issuerSeed, public)
	if err != nil {
		return nil, err
	}
	i.audience = accountName
	return i, nil
}

func makeIssuer(signingSeed []byte, account string) (*Issuer, error) {
	prefix, raw, err := nkeys.DecodeSeed(signingSeed)
	if err != nil {
		return nil, fmt.Errorf("signing seed: %w", err)
	}
	if prefix != nkeys.PrefixByteAccount {
		return nil, refuse("the signing seed must be of type account, not "+prefix.String(), "sign users with a key of their account")
	}
	return issuerOf(ed25519.NewKeyFromSeed(raw), account)
}

func issuerOf(key crypto.Signer, account string) (*Issuer, error) {
	if !nkeys.IsValidPublicAccountKey(account) {
		return nil, refuse("the account must be a public account key, not a key of type "+nkeys.Prefix(account).String(),
			"give the account's identity key, which begins with A")
	}
	raw, _ := key.Public().(ed25519.PublicKey)
	if len(raw) != ed25519.PublicKeySize {
		return nil, refuse("the signing key is no Ed25519 key", "")
	}
	public, err := nkeys.Encode(nkeys.PrefixByteAccount, raw)
	if err != nil {
		return nil, fmt.Errorf("signing key: %w", err)
	}
	return &Issuer{public: string(public), account: account, signer: key}, nil
}

// PublicKey is the public key that the credentials are signed with.
func (i *Issuer) PublicKey() string { return i.public }

// Account is the public identity key of the account.
func (i *Issuer) Account() string { return i.account }

// String names the issuer without its key material.
func (i *Issuer) String() string { return "issuer " + i.public }

// GoString keeps %#v from printing the key.
func (i *Issuer) GoString() string { return i.String() }

// scratch holds the reusable buffers of one mint. It contains no secret.
type scratch struct {
	payload, token []byte
}

// Mint signs the requested credential. It fails with [*SealedError], [*LifetimeError], [*GateError] or a [*problem.Problem] that names the
// invalid input, and then signs nothing.
func (i *Issuer) Mint(r Request) (*Credential, error) {
	terms, err := r.check()
	if err != nil {
		return nil, err
	}
	if r.Scoped && i.account == i.public {
		return nil, refuse("a scoped user of profile "+r.Profile.Name+" needs a signing key with a scope, not the account's identity key",
			"an identity key has no scope, and the user would have every permission")
	}
	user, err := newUser(r.UserSeed, r.UserPublic)
	if err != nil {
		return nil, err
	}
	s, _ := i.pool.Get().(*scratch)
	if s == nil {
		s = &scratch{}
	}
	defer i.pool.Put(s)
	if s.payload, err = i.appendPayload(s.payload[:0], &r, terms, user.public); err != nil {
		return nil, err
	}
	if size := encodedSize(len(s.payload)); size > terms.gate {
		refusal := &GateError{Profile: r.Profile.Name, Size: size, Gate: terms.gate}
		if !r.Scoped {
			refusal.Widest = costs(r.set())
		}
		return nil, refusal
	}
	if err := i.sign(s); err != nil {
		return nil, fmt.Errorf("signing with %s: %w", i.public, err)
	}
	return &Credential{JWT: string(s.token), PublicKey: user.public, IssuedAt: terms.issued, Expires: terms.expires, key: user.key}, nil
}

// sign encodes and signs s.payload into s.token.
func (i *Issuer) sign(s *scratch) error {
	token := append(slices.Grow(s.token[:0], encodedSize(len(s.payload))), header...)
	token = base64.RawURLEncoding.AppendEncode(append(token, '.'), s.payload)
	signature, err := i.signer.Sign(nil, token, crypto.Hash(0)) // Ed25519 is deterministic and reads no randomness
	s.token = base64.RawURLEncoding.AppendEncode(append(token, '.'), signature)
	return err
}

// UserPublic returns the public key for a user's raw seed. Profiles that name the user's own key need it before compiling.
func UserPublic(seed []byte) (string, error) {
	user, err := newUser(seed, "")
	return user.public, err
}

// userKey is the key that a credential is for; key is nil where only the public half is known.
type userKey struct {
	public string
	key    ed25519.PrivateKey
}

func newUser(seed []byte, public string) (userKey, error) {
	switch {
	case len(seed) != 0 && public != "":
		return userKey{}, refuse("the user key must be a seed or a public key, not both", "")
	case len(seed) == ed25519.SeedSize:
		key := ed25519.NewKeyFromSeed(seed)
		return userKey{public: userPublic(ed25519.PublicKey(key[ed25519.SeedSize:])), key: key}, nil
	case len(seed) != 0:
		return userKey{}, refuse(fmt.Sprintf("the user seed must be 32 bytes of raw key material, not %d bytes", len(seed)),
			"give the bytes, not their nkey text")
	case !nkeys.IsValidPublicUserKey(public):
		return userKey{}, refuse("the user's public key must be of type user, not "+nkeys.Prefix(public).String(), "it begins with U")
	}
	return userKey{public: public}, nil
}
