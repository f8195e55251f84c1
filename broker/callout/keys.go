package callout

import (
	"bytes"
	"cmp"
	"crypto/ed25519"
	"crypto/rand"
	"sync"

	"github.com/nats-io/nkeys"
	"golang.org/x/crypto/nacl/box"
)

// A pair of nkeys keeps only its seed. It derives the key for each signature, and the shared secret for each message, which together cost
// more than the rest of an answer. The keys here do that once.

// signingKey is a pair that keeps what it has derived.
type signingKey struct {
	nkeys.KeyPair
	public  string
	private ed25519.PrivateKey
}

func newSigningKey(seed []byte) (*signingKey, error) {
	pair, err := nkeys.FromSeed(seed)
	if err != nil {
		return nil, err
	}
	_, raw, err := nkeys.DecodeSeed(seed)
	if err != nil || len(raw) != ed25519.SeedSize {
		return nil, nkeys.ErrInvalidSeed
	}
	public, err := pair.PublicKey()
	return &signingKey{pair, public, ed25519.NewKeyFromSeed(raw)}, err
}

func (k *signingKey) PublicKey() (string, error) { return k.public, nil }

func (k *signingKey) Sign(input []byte) ([]byte, error) { return ed25519.Sign(k.private, input), nil }

const (
	keyBytes    = 32
	nonceBytes  = 24
	mostSecrets = 1024 // a server has a new key after each start
)

// curveKey reads and writes the messages of an xkey: a version, a nonce and a NaCl box.
type curveKey struct {
	private [keyBytes]byte

	mu      sync.Mutex
	secrets map[string]*[keyBytes]byte // by the server's public key
}

func newCurveKey(seed []byte) (*curveKey, error) {
	kind, raw, err := nkeys.DecodeSeed(seed)
	if err != nil || kind != nkeys.PrefixByteCurve || len(raw) != keyBytes {
		return nil, cmp.Or[error](err, nkeys.ErrInvalidCurveSeed)
	}
	return &curveKey{private: [keyBytes]byte(raw), secrets: map[string]*[keyBytes]byte{}}, nil
}

func (k *curveKey) sharedWith(server string) (*[keyBytes]byte, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if secret := k.secrets[server]; secret != nil {
		return secret, nil
	}
	public, err := nkeys.Decode(nkeys.PrefixByteCurve, []byte(server))
	if err != nil || len(public) != keyBytes {
		return nil, nkeys.ErrInvalidCurveKey
	}
	if len(k.secrets) >= mostSecrets {
		clear(k.secrets)
	}
	secret := new([keyBytes]byte)
	box.Precompute(secret, (*[keyBytes]byte)(public), &k.private)
	k.secrets[server] = secret
	return secret, nil
}

func (k *curveKey) open(message []byte, server string) ([]byte, error) {
	body, known := bytes.CutPrefix(message, []byte(nkeys.XKeyVersionV1))
	if !known || len(body) < nonceBytes {
		return nil, nkeys.ErrInvalidEncrypted
	}
	secret, err := k.sharedWith(server)
	if err != nil {
		return nil, err
	}
	plain, ok := box.OpenAfterPrecomputation(nil, body[nonceBytes:], (*[nonceBytes]byte)(body), secret)
	if !ok {
		return nil, nkeys.ErrCouldNotDecrypt
	}
	return plain, nil
}

func (k *curveKey) seal(plain []byte, server string) ([]byte, error) {
	secret, err := k.sharedWith(server)
	if err != nil {
		return nil, err
	}
	var nonce [nonceBytes]byte
	rand.Read(nonce[:])
	return box.SealAfterPrecomputation(append([]byte(nkeys.XKeyVersionV1), nonce[:]...), plain, &nonce, secret), nil
}
