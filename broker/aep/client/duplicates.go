package client

import (
	"hash/maphash"

	"github.com/cotalctl/cotalctl/wire/aep"
)

// Remembered is the minimum number of events that a [Seen] remembers. It keeps at most twice as many, in about 20 MiB.
const Remembered = 200_000

// Seen dedupes on (source, id), as a consumer must (AEP-0001 §7.4). The zero value is ready.
type Seen struct {
	seeds         [2]maphash.Seed
	recent, older map[[2]uint64]struct{}
}

// First reports whether e is new, and remembers it.
func (s *Seen) First(e *aep.Event) bool {
	if s.recent == nil {
		s.seeds, s.recent = [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}, map[[2]uint64]struct{}{}
	}
	var key [2]uint64
	for i, seed := range s.seeds {
		key[i] = maphash.Comparable(seed, [2]uint64{maphash.String(seed, e.Source), maphash.String(seed, e.ID)})
	}
	_, recent := s.recent[key]
	if _, older := s.older[key]; recent || older {
		return false
	}
	if len(s.recent) == Remembered {
		s.older, s.recent = s.recent, map[[2]uint64]struct{}{}
	}
	s.recent[key] = struct{}{}
	return true
}
