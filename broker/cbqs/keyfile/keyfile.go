// Package keyfile reads and writes the files of private keys and of grants. Each is one line of text, is written whole or not at
// all, and has mode 0600. A file may have a byte order mark and any line ending. No error quotes what a file holds.
//
// A key is stored as the seed of a NATS user (SU…), so a holder's key is also its NATS user key.
// A grant is stored as 0x and the hex digits of its canonical bytes.
package keyfile

import (
	"bytes"
	"crypto/ed25519"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// ReadKey reads a private key. For a missing file the error is an fs.ErrNotExist.
func ReadKey(path string) (ed25519.PrivateKey, error) {
	text, err := source.ReadFile(path)
	if err != nil {
		return nil, err
	}
	prefix, seed, err := nkeys.DecodeSeed(bytes.TrimSpace(text))
	if err != nil || prefix != nkeys.PrefixByteUser || len(seed) != ed25519.SeedSize {
		return nil, fmt.Errorf("%s contains no private key; a key is one line that begins with SU", path)
	}
	return ed25519.NewKeyFromSeed(seed), nil
}

// WriteKey writes a private key to a new file. If the path is taken, the error is an fs.ErrExist.
func WriteKey(path string, key ed25519.PrivateKey) error {
	seed, err := nkeys.EncodeSeed(nkeys.PrefixByteUser, key.Seed())
	if err != nil {
		return err
	}
	return files.Create(path, append(seed, '\n'))
}

// ReadGrant reads a grant. It does not verify it.
func ReadGrant(path string) (*cbqs.Grant, error) {
	text, err := source.ReadFile(path)
	if err != nil {
		return nil, err
	}
	data, err := hex.DecodeString(strings.TrimPrefix(strings.TrimSpace(string(text)), "0x"))
	if err != nil || len(data) == 0 {
		return nil, fmt.Errorf("%s contains no grant; a grant is one line of hex digits", path)
	}
	g := new(cbqs.Grant)
	if err := cbqs.Decode(data, g); err != nil {
		return nil, fmt.Errorf("%s contains no grant, or a damaged one", path) // do not quote the digits: they could be a private key
	}
	return g, nil
}

// WriteGrant writes a grant. It overwrites a file that holds a grant. If any other file is at path, the error is an fs.ErrExist.
func WriteGrant(path string, g *cbqs.Grant) error {
	data, err := cbqs.Encode(g)
	if err != nil {
		return err
	}
	write := files.Create
	if _, err := ReadGrant(path); err == nil {
		write = files.Replace
	}
	if err = write(path, fmt.Appendf(nil, "0x%x\n", data)); errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%w, and contains no grant", err)
	}
	return err
}

// UserKey encodes a public key as a NATS user key (U…).
func UserKey(key cbqs.Key) string {
	text, _ := nkeys.Encode(nkeys.PrefixByteUser, key[:]) // Encode fails only for an unknown prefix
	return string(text)
}

// ParseKey reads a public key that is written as a NATS user key (U…) or in the chain's format.
func ParseKey(text string) (cbqs.Key, error) {
	var key cbqs.Key
	if raw, err := nkeys.Decode(nkeys.PrefixByteUser, []byte(text)); err == nil && len(raw) == len(key) && UserKey(cbqs.Key(raw)) == text {
		return cbqs.Key(raw), nil
	}
	if key.UnmarshalText([]byte(text)) != nil {
		return key, errors.New("a public key must be 0x01 followed by 64 hex digits, or the public key of a NATS user, which begins with U")
	}
	return key, nil
}
