// Package signer has nkeys whose private half this process never sees. An ssh-agent holds it, perhaps in a hardware token, or a program
// lends a [crypto.Signer]. An nkey and an SSH key of type ssh-ed25519 are the same Ed25519 key, and have the same signatures.
package signer

import (
	"bytes"
	"crypto"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"

	"github.com/nats-io/nkeys"
	"golang.org/x/crypto/ssh"

	"github.com/cotalctl/cotalctl/internal/base/exit"
)

// Key is an [nkeys.KeyPair] without a seed. Its holder is only asked when it signs.
type Key struct {
	// The public half answers the methods that newer releases of nkeys add. One returns a type that older releases lack.
	nkeys.KeyPair
	raw    ed25519.PublicKey
	public string
}

// New returns a public key as an nkey of a kind.
func New(kind nkeys.PrefixByte, raw ed25519.PublicKey) (*Key, error) {
	public, err := nkeys.Encode(kind, raw)
	if err != nil || len(raw) != ed25519.PublicKeySize {
		return nil, errors.New("the key is no Ed25519 key")
	}
	half, err := nkeys.FromPublicKey(string(public))
	if err != nil {
		return nil, fmt.Errorf("%q is not a public nkey", public)
	}
	return &Key{KeyPair: half, raw: raw, public: string(public)}, nil
}

// Named returns the key with a public nkey.
func Named(public string) (*Key, error) {
	raw, err := nkeys.Decode(nkeys.Prefix(public), []byte(public))
	if err != nil {
		return nil, fmt.Errorf("%q is not a public nkey", public)
	}
	return New(nkeys.Prefix(public), raw)
}

// Fingerprint is what ssh-add -l prints for a key.
func Fingerprint(raw ed25519.PublicKey) string { return ssh.FingerprintSHA256(asSSH(raw)) }

func asSSH(raw ed25519.PublicKey) ssh.PublicKey {
	key, _ := ssh.NewPublicKey(raw) // only the length can be wrong, and all constructors check it
	return key
}

// Fingerprint is what ssh-add -l prints for the key.
func (k *Key) Fingerprint() string { return Fingerprint(k.raw) }

// Line returns the key as a line of a .pub file.
func (k *Key) Line() string { return Line(k.raw) }

const referencePrefix = "ssh-agent:"

// Reference is the text that a key's file has instead of a seed.
func (k *Key) Reference() []byte { return []byte(referencePrefix + k.Fingerprint() + "\n") }

// IsReference reports whether the text of a key's file is a [Key.Reference].
func IsReference(text []byte) bool {
	return bytes.HasPrefix(bytes.TrimSpace(text), []byte(referencePrefix))
}

// Referenced returns the key that a reference stands for. public comes from the name of its file.
func Referenced(text []byte, public string) (*Key, error) {
	k, err := Named(public)
	if err == nil && !bytes.Equal(bytes.TrimSpace(text), bytes.TrimSpace(k.Reference())) {
		return nil, errors.New("it refers to another key than " + k.Fingerprint())
	}
	return k, err
}

// PublicKey implements [nkeys.KeyPair].
func (k *Key) PublicKey() (string, error) { return k.public, nil }

// Sign asks the holder for a signature, and verifies it.
func (k *Key) Sign(text []byte) (signature []byte, err error) {
	if lender := lentFor(k.raw); lender != nil {
		signature, err = lender.Sign(nil, text, crypto.Hash(0)) // Ed25519 reads no randomness
		if err != nil {
			err = fmt.Errorf("the signer of key %s failed: %w", k.Fingerprint(), err)
		}
	} else {
		signature, err = signInAgent(k.raw, text)
	}
	if err != nil {
		return nil, err
	}
	if !ed25519.Verify(k.raw, text, signature) {
		return nil, exit.Failed(fmt.Errorf("the holder of key %s made a signature that is not valid", k.Fingerprint()),
			"it must sign the whole message with plain Ed25519")
	}
	return signature, nil
}

// SignWithContext is [Key.Sign] for nkeys 0.5 and later. As there, an Ed25519 key takes only the empty context.
func (k *Key) SignWithContext(text []byte, context string) ([]byte, error) {
	if context != "" {
		return nil, fmt.Errorf("key %s is an Ed25519 key, which cannot sign with a context", k.public)
	}
	return k.Sign(text)
}

// Verify implements [nkeys.KeyPair].
func (k *Key) Verify(text, signature []byte) error {
	if !ed25519.Verify(k.raw, text, signature) {
		return nkeys.ErrInvalidSignature
	}
	return nil
}

// Seed fails.
func (k *Key) Seed() ([]byte, error) {
	return nil, fmt.Errorf("this step needs the seed of key %s, which stays in an ssh-agent", k.public)
}

// PrivateKey fails.
func (k *Key) PrivateKey() ([]byte, error) { return k.Seed() }

// Wipe does nothing, because the key has no secret.
func (k *Key) Wipe() {}

// Seal fails, as for every key that signs.
func (k *Key) Seal([]byte, string) ([]byte, error) { return nil, nkeys.ErrInvalidNKeyOperation }

// SealWithRand fails, as for every key that signs.
func (k *Key) SealWithRand([]byte, string, io.Reader) ([]byte, error) {
	return nil, nkeys.ErrInvalidNKeyOperation
}

// Open fails, as for every key that signs.
func (k *Key) Open([]byte, string) ([]byte, error) { return nil, nkeys.ErrInvalidNKeyOperation }

// Signer returns the key as a [crypto.Signer].
func (k *Key) Signer() crypto.Signer { return cryptoSigner{k} }

type cryptoSigner struct{ key *Key }

func (s cryptoSigner) Public() crypto.PublicKey { return s.key.raw }

func (s cryptoSigner) Sign(_ io.Reader, text []byte, _ crypto.SignerOpts) ([]byte, error) {
	return s.key.Sign(text)
}

// Raw returns the key without its kind.
func (k *Key) Raw() ed25519.PublicKey { return k.raw }
