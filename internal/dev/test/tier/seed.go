package tier

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
)

// Seed returns the seed from which a test draws its cases: RAPID_SEED, or 1 if that is not set. The package rapid reads the same variable.
// Call it from a running test, because Go's test cache does not notice variables that are read earlier.
func Seed() uint64 {
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("RAPID_SEED"), "1"), 0, 64)
	if err != nil {
		panic(fmt.Errorf("RAPID_SEED: %w", err))
	}
	return seed
}
