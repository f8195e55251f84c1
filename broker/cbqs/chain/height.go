package chain

import (
	"math"
	"time"
)

const (
	defaultBlockTime = time.Second
	minBlockTime     = 50 * time.Millisecond // a node that is catching up reports blocks faster than the chain makes them
	blockTimeSpan    = time.Minute           // how long one measurement of the block time takes
	maxBlockGap      = 2 * time.Minute       // a longer pause is an outage, not a slow block
)

// sighting is a height and the time when it was first seen.
type sighting struct {
	height uint64
	at     time.Time
}

// estimator estimates the chain's height. A node that repeats one height counts as unreachable, because it may be cut off from the chain.
type estimator struct {
	tip, base sighting
	blockTime time.Duration // 0 until it is measured
	fixed     bool
}

func (e *estimator) saw(s sighting) {
	if !e.tip.at.IsZero() && s.height <= e.tip.height {
		return
	}
	switch span := s.at.Sub(e.base.at); {
	case s.at.Sub(e.tip.at) > maxBlockGap || span < 0:
		e.base = s
	case span >= blockTimeSpan && !e.fixed:
		e.blockTime = max(time.Duration(uint64(span)/(s.height-e.base.height)), minBlockTime)
		e.base = s
	}
	e.tip = s
}

func (e *estimator) height(now time.Time) uint64 {
	if e.tip.at.IsZero() {
		return 0
	}
	blockTime := e.blockTime
	if blockTime <= 0 {
		blockTime = defaultBlockTime
	}
	blocks := uint64(max(now.Sub(e.tip.at), 0) / blockTime)
	return e.tip.height + min(blocks, math.MaxUint64-e.tip.height)
}
