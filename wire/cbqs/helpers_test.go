package cbqs_test

import (
	"bytes"
	"crypto/ed25519"
	"encoding/binary"
	"encoding/json"
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

const now = 1_000_000

var admin, holder, provider, oldProvider, stranger = key(1), key(2), key(3), key(4), key(5)

func key(b byte) ed25519.PrivateKey { return ed25519.NewKeyFromSeed(bytes.Repeat([]byte{b}, 32)) }
func id(b byte) cbqs.ID             { return cbqs.ID(bytes.Repeat([]byte{b}, 32)) }
func address(b byte) cbqs.Address   { return cbqs.Address(bytes.Repeat([]byte{b}, 20)) }

func load(t testing.TB, name string, into any) {
	t.Helper()
	if err := json.Unmarshal(must.Get(os.ReadFile("testdata/"+name)), into); err != nil {
		t.Fatal(err)
	}
}

func same[T any](t testing.TB, what string, want, got T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

// hasCode checks the code of err. A want of 0 means no error.
func hasCode(t testing.TB, what string, want cbqs.Code, err error) {
	t.Helper()
	if cbqs.CodeOf(err) != want {
		t.Errorf("%s: got %v, want code %d", what, err, want)
	}
}

// lay writes fields without the codec: an int is one byte, a string its bytes, and all else is big-endian.
func lay(fields ...any) (b []byte) {
	for _, f := range fields {
		switch f := f.(type) {
		case int:
			b = append(b, byte(f))
		case string:
			b = append(b, f...)
		default:
			b = must.Get(binary.Append(b, binary.BigEndian, f))
		}
	}
	return b
}

// snapshot returns a valid snapshot. The provider's current key signs from height 500, its previous key from 100.
func snapshot() *cbqs.Snapshot {
	return &cbqs.Snapshot{
		Height: 1000, ChainInstanceID: id(0x11), Params: cbqs.DefaultParams(),
		Stream: cbqs.Stream{
			ChainInstanceID: id(0x11), StreamID: id(0x5a), Owner: address(0xc1), OwnerNonce: 7, AdminKey: cbqs.KeyOf(admin),
			Provider: address(0xb2), AuthorizationGeneration: 2, Status: cbqs.Active,
		},
		Provider: cbqs.Provider{
			ChainInstanceID: id(0x11), Provider: address(0xb2), SigningKey: cbqs.KeyOf(provider), SigningKeySince: 500,
			PreviousSigningKey: new(cbqs.KeyOf(oldProvider)), PreviousSigningKeySince: 100,
			Endpoints: []string{"wss://cbqs.example/ws"}, AcceptsNew: true, MaxStreams: 64, AssignedStreams: 1,
		},
		Account: &cbqs.Account{
			Owner: address(0xc1), Provider: address(0xb2), Balance: cbqs.Amount{Lo: 1e12}, ActiveStreams: 1, RatePerBlock: cbqs.Amount{Lo: 1},
		},
	}
}

// grant returns a good grant, changed by edits and then signed.
func grant(edits ...func(*cbqs.Grant)) *cbqs.Grant {
	g := &cbqs.Grant{
		ChainInstanceID: id(0x11), StreamID: id(0x5a), AuthorizationGeneration: 2, Nonce: id(9), HolderKey: cbqs.KeyOf(holder),
		Verbs: 0xff, Lanes: cbqs.AnyScope(), Groups: cbqs.AnyScope(), NotBeforeMS: now - 1000, ExpiresAtMS: now + 100_000,
		MaxMessageBytes: 10, MaxAppendBytesPerSec: 1000,
	}
	for _, edit := range edits {
		edit(g)
	}
	if err := g.Sign(admin); err != nil {
		panic(err)
	}
	return g
}
