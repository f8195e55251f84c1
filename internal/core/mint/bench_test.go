package mint

import (
	"crypto/ed25519"
	"crypto/rand"
	"testing"

	"github.com/cotalctl/cotalctl/compile"
)

// minting is one mint from fresh key material, as a caller does it.
type minting struct {
	issuer *Issuer
	r      Request
}

func newMinting(b *testing.B, set *compile.PermissionSet) *minting {
	seed, _, _ := accountKey(b, 1)
	_, account, _ := accountKey(b, 2)
	r := request()
	r.Set = set
	r.Tags = []string{"profile:worker", "owner:ownerone", "actor:actortwo", "uid:abcdefghijklmnopqrstuvwxyz", "space:prod"}
	return &minting{newIssuer(b, seed, account), r}
}

func (m *minting) mint(b *testing.B) *Credential {
	var seed [ed25519.SeedSize]byte
	rand.Read(seed[:])
	m.r.UserSeed = seed[:]
	c, err := m.issuer.Mint(m.r)
	if err != nil {
		b.Fatal(err)
	}
	return c
}

// BenchmarkMint is for profiling. internal/dev/test/bench compares a mint with its baselines.
func BenchmarkMint(b *testing.B) {
	m := newMinting(b, agentLike())
	size := len(m.mint(b).JWT)
	b.ReportAllocs()
	for b.Loop() {
		m.mint(b)
	}
	b.ReportMetric(float64(size), "JWT-bytes")
}
