package group

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"hash"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// Secret is the key for the lease handles of one stream. It must be random.
type Secret [64]byte

// Handles turns leases into the 32 bytes that a holder sees, and back:
//
//	16 bytes  AES-256 of the group (48 bits), the attempt (16) and the sequence (64)
//	 8 bytes  HMAC-SHA-256 of those and the holder's key
//	 8 bytes  HMAC-SHA-256 of all before
//
// The last part distinguishes a handle that was never issued from another holder's handle.
type Handles struct {
	block cipher.Block
	mac   hash.Hash
	input [aes.BlockSize + len(cbqs.Key{})]byte // input and sum are reused to avoid allocations
	sum   [sha256.Size]byte
}

// NewHandles returns Handles that use secret as their key.
func NewHandles(secret Secret) *Handles {
	block, _ := aes.NewCipher(secret[:32]) // fails only for a wrong key length
	return &Handles{block: block, mac: hmac.New(sha256.New, secret[32:])}
}

// Seal returns the handle of a lease.
func (h *Handles) Seal(l Lease) (handle cbqs.ID) {
	binary.BigEndian.PutUint64(handle[:], l.Group<<16|uint64(l.Attempt))
	binary.BigEndian.PutUint64(handle[8:], l.Sequence)
	h.block.Encrypt(handle[:16], handle[:16])
	copy(handle[16:], h.tag(handle[:16], l.Holder[:]))
	copy(handle[24:], h.tag(handle[:24], nil))
	return handle
}

// Open decodes a holder's handle. It returns LeaseStale if the handle was never issued. With LeaseNotYours it still returns the group,
// because a scope error takes precedence (§14).
func (h *Handles) Open(handle cbqs.ID, holder cbqs.Key) (Lease, error) {
	if !hmac.Equal(handle[24:], h.tag(handle[:24], nil)) {
		return Lease{}, ErrStale
	}
	own := hmac.Equal(handle[16:24], h.tag(handle[:16], holder[:]))
	h.block.Decrypt(handle[:16], handle[:16])
	first := binary.BigEndian.Uint64(handle[:])
	if !own {
		return Lease{Group: first >> 16}, errNotYours
	}
	return Lease{Group: first >> 16, Attempt: uint16(first), Sequence: binary.BigEndian.Uint64(handle[8:]), Holder: holder}, nil
}

// tag returns a MAC that is valid until the next call. Its two uses cannot collide, since their inputs differ in length.
func (h *Handles) tag(start, holder []byte) []byte {
	h.mac.Reset()
	h.mac.Write(append(append(h.input[:0], start...), holder...))
	return h.mac.Sum(h.sum[:0])[:8]
}
