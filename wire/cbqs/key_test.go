package cbqs_test

import (
	"crypto/ed25519"
	"crypto/sha512"
	"encoding/hex"
	"math/big"
	"slices"
	"strings"
	"testing"

	"filippo.io/edwards25519"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

func TestWeakKeys(t *testing.T) {
	zeros, ones := strings.Repeat("00", 30), strings.Repeat("ff", 30)
	for _, text := range []string{
		"01" + zeros + "00", "ec" + ones + "7f", "00" + zeros + "00", // orders 1, 2 and 4
		"c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac037a", // order 8
		"26e8958fc2b227b045c3f489f2ef98f0d5dfac05d3c63339b13802886d53fc05",
		"ed" + ones + "7f", "ee" + ones + "7f", // y = p and p + 1
		"f0" + ones + "7f", // y = p + 3: of large order, but not canonical
	} {
		for _, sign := range []byte{0, 0x80} {
			k := cbqs.Key(must.Get(hex.DecodeString(text)))
			k[31] ^= sign
			must.Get(new(edwards25519.Point).SetBytes(k[:])) // confirm that the point is on the curve
			same(t, k.String(), false, k.Valid())
		}
	}
	same(t, "y = 3, and y = 2 off the curve", []bool{true, false}, []bool{cbqs.Key{3}.Valid(), cbqs.Key{2}.Valid()})
}

func TestStrictSignatures(t *testing.T) {
	k, digest, identity := cbqs.KeyOf(holder), id(1), cbqs.Key{1}
	good := cbqs.Sign(holder, digest)

	// With R the identity, S = h·a satisfies the equation.
	seed, h := sha512.Sum512(holder.Seed()), sha512.Sum512(lay(identity, k, digest))
	s := must.Get(edwards25519.NewScalar().SetUniformBytes(h[:]))
	s.Multiply(s, must.Get(edwards25519.NewScalar().SetBytesWithClamping(seed[:32])))

	// S + L is a non-canonical encoding of the same scalar.
	order, _ := new(big.Int).SetString("1000000000000000000000000000000014def9dea2f79cd65812631a5cf5d3ed", 16)
	high := slices.Clone(good[32:])
	slices.Reverse(high)
	order.Add(order, new(big.Int).SetBytes(high)).FillBytes(high)
	slices.Reverse(high)

	for name, c := range map[string]struct {
		key             cbqs.Key
		sig             []byte
		library, strict bool
	}{
		"good":            {k, good[:], true, true},
		"another key":     {cbqs.KeyOf(stranger), good[:], false, false},
		"small-order key": {identity, lay(edwards25519.NewGeneratorPoint().Bytes(), cbqs.ID{1}), true, false},
		"small-order R":   {k, lay(identity, s.Bytes()), true, false},
		"S not canonical": {k, lay(good[:32], high), false, false},
	} {
		same(t, name, []bool{c.library, c.strict}, []bool{ed25519.Verify(c.key[:], digest[:], c.sig), c.key.Verify(digest, cbqs.Signature(c.sig))})
	}
}
