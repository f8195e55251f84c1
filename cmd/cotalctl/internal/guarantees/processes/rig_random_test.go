//go:build integration

package processes

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
)

// killRandom draws the choices of one goroutine in a test that kills processes. The seed repeats the choices, but not the timing of the
// processes.
type killRandom struct{ *rand.Rand }

// newKillRandom returns a different sequence for each role and number.
func newKillRandom(role string, n int) killRandom {
	return killRandom{rand.New(rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, tier.Seed(), role, n))))}
}

func (r killRandom) sleepUpTo(longest time.Duration) {
	time.Sleep(time.Duration(r.Int64N(int64(longest))))
}
