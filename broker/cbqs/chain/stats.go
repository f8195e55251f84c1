package chain

import (
	"fmt"
	"time"
)

// Stats is what the probes report (§17). Closed streams are not refreshed, and are not counted.
type Stats struct {
	Streams    int
	Failing    int           // streams whose last refresh failed
	Stale      int           // streams whose snapshot is too old to open a new session
	Height     uint64        // height of the newest snapshot
	AgeBlocks  uint64        // age of the oldest snapshot, by the estimated height
	Age        time.Duration // time since the oldest snapshot's height was first seen
	KeyMissing bool          // none of Config.Keys is the provider's signing key

	Attempts, Failures uint64 // refreshes since New
}

// Stats returns the state of the cache.
func (c *Cache) Stats() Stats {
	stats := Stats{Attempts: c.attempts.Load(), Failures: c.failures.Load()}
	if s := c.newest.Load(); s != nil {
		stats.Height, stats.KeyMissing = s.Height, len(c.cfg.Keys) > 0 && !c.signsFor(s)
	}
	height, now := c.height(), c.cfg.Now()
	for e := range c.active {
		v := e.view.Load()
		stats.Streams++
		if e.failing.Load() {
			stats.Failing++
		}
		if v.Snapshot.CheckAge(height) != nil {
			stats.Stale++
		}
		stats.AgeBlocks = max(stats.AgeBlocks, height-min(height, v.Snapshot.Height))
		stats.Age = max(stats.Age, now.Sub(v.Seen))
	}
	return stats
}

// Ready fails only if the cache has stopped trying to refresh, as when a file system hangs. Refreshes that fail do not count (§17).
func (c *Cache) Ready() error {
	// One attempt may include a fetch and two writes to the Keeper.
	if since := time.Since(*c.attempted.Load()); since > 2*c.interval()+4*fetchTimeout {
		return fmt.Errorf("no snapshot refresh was attempted for %s", since.Round(time.Second))
	}
	return nil
}
