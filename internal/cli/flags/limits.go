package flags

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// LimitFlags limit how much data a space keeps. The values are saved in the space's record.
type LimitFlags struct {
	MaxBytes sizeFlag `help:"Size of AEP's log, or of each of Cotal's streams of messages, such as 512MiB. Default: the space's, else the contract's." placeholder:"SIZE"`
	MaxAge   ageFlag  `help:"How long events or posts are kept, such as 30d. Default: the space's, else the contract's." placeholder:"AGE"`
}

// Limits returns the limits that were given; the others are zero.
func (f LimitFlags) Limits() keydir.Limits {
	return keydir.Limits{MaxBytes: int64(f.MaxBytes), MaxAge: time.Duration(f.MaxAge)}
}

// sizeFlag and ageFlag need a unit and have a minimum, because a typo would delete events permanently.
type sizeFlag int64

// UnmarshalText parses the flag's value.
func (f *sizeFlag) UnmarshalText(text []byte) error {
	for unit, shift := range map[string]int{"MiB": 20, "GiB": 30} {
		digits, ok := strings.CutSuffix(string(text), unit)
		if n, err := strconv.ParseUint(digits, 10, 24); ok && err == nil && n<<shift >= 16<<20 {
			*f = sizeFlag(n << shift)
			return nil
		}
	}
	return fmt.Errorf("the size must be 16MiB or more, in whole MiB or GiB, not %q", text)
}

type ageFlag time.Duration

// UnmarshalText parses the flag's value.
func (f *ageFlag) UnmarshalText(text []byte) error {
	d, ok := source.ParseDuration(string(text))
	if !ok || d < time.Hour {
		return fmt.Errorf("the age must be 1h or more, such as 36h or 30d, not %q", text)
	}
	*f = ageFlag(d)
	return nil
}
