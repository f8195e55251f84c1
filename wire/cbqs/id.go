package cbqs

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/big"

	"golang.org/x/crypto/sha3"
)

// Domain separation strings, which keep the hashes and signatures of different kinds of object apart.
const (
	DomainGrant         = "cbqs/stream-grant/v2"
	DomainProof         = "cbqs/session/v2"
	DomainReceipt       = "cbqs/checkpoint-receipt/v2"
	DomainStreamID      = "cbqs/stream-id/v2"
	DomainHolderID      = "cbqs/signing-key-id/v2"
	DomainRecord        = "cbqs/record/v2"
	DomainRecordsDigest = "cbqs/records-digest/v2"
	DomainGenesis       = "cbqs/checkpoint-genesis/v2"
)

// ID is a Bytes32: an identifier, a digest, a nonce or a lease. Its text is 0x and 64 hex digits.
type ID [32]byte

// Address names an owner or a provider on the chain. Its text is 0x and 40 hex digits.
type Address [20]byte

// Hash returns the Keccak-256 digest of the joined parts. It is Ethereum's hash, not SHA3-256.
func Hash(parts ...[]byte) (id ID) {
	h := sha3.NewLegacyKeccak256()
	for _, p := range parts {
		h.Write(p)
	}
	h.Sum(id[:0])
	return id
}

// StreamID returns the id of the stream that an owner creates with a nonce (§4.2).
func StreamID(chain ID, owner Address, nonce uint64) ID {
	return Hash([]byte(DomainStreamID), chain[:], owner[:], binary.BigEndian.AppendUint64(nil, nonce))
}

// String returns the text form.
func (id ID) String() string { return "0x" + hex.EncodeToString(id[:]) }

// MarshalText returns the text form.
func (id ID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText reads the text form.
func (id *ID) UnmarshalText(text []byte) error { return readHex(id[:], text, "0x") }

// String returns the text form.
func (a Address) String() string { return "0x" + hex.EncodeToString(a[:]) }

// MarshalText returns the text form.
func (a Address) MarshalText() ([]byte, error) { return []byte(a.String()), nil }

// UnmarshalText reads the text form.
func (a *Address) UnmarshalText(text []byte) error { return readHex(a[:], text, "0x") }

// readHex decodes prefixed hex digits. Its error does not quote the text, which could be a private key passed by mistake.
func readHex(to, text []byte, prefix string) error {
	if digits, ok := bytes.CutPrefix(text, []byte(prefix)); ok && len(digits) == 2*len(to) {
		if b, err := hex.AppendDecode(nil, digits); err == nil {
			copy(to, b)
			return nil
		}
	}
	return fmt.Errorf("the value must be %s followed by %d hex digits", prefix, 2*len(to))
}

// Amount is a u128 of nano-CBY. Its text is decimal.
type Amount struct{ Hi, Lo uint64 }

// AmountOf converts n. It reports false if n is negative or needs more than 128 bits.
func AmountOf(n *big.Int) (Amount, bool) {
	if n.Sign() < 0 || n.BitLen() > 128 {
		return Amount{}, false
	}
	b := n.FillBytes(make([]byte, 16))
	return Amount{binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])}, true
}

// Big returns the amount as a new big.Int.
func (a Amount) Big() *big.Int {
	n := new(big.Int).SetUint64(a.Hi)
	return n.Lsh(n, 64).Or(n, new(big.Int).SetUint64(a.Lo))
}

// String returns the text form.
func (a Amount) String() string { return a.Big().String() }

// MarshalText returns the text form.
func (a Amount) MarshalText() ([]byte, error) { return []byte(a.String()), nil }

// UnmarshalText reads the text form, without a sign or leading zeros.
func (a *Amount) UnmarshalText(text []byte) error {
	const maxDigits = 39
	if len(text) <= maxDigits {
		if n, ok := new(big.Int).SetString(string(text), 10); ok {
			if v, ok := AmountOf(n); ok && v.String() == string(text) {
				*a = v
				return nil
			}
		}
	}
	return fmt.Errorf("%.48q is not a decimal number below 2^128", text)
}
