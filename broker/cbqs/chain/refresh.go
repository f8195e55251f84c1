package chain

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/cotalctl/cotalctl/internal/base/wake"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

var errForeign = errors.New("the stream does not belong to this broker")

// origin is the chain and provider that all snapshots must name. ChainInstance is zero until it is known.
type origin struct {
	ChainInstance cbqs.ID      `json:"chain_instance_id"`
	Provider      cbqs.Address `json:"provider"`
}

func (c *Cache) interval() time.Duration {
	return time.Duration(max(c.Params().SnapshotRefreshMS, 1)) * time.Millisecond
}

// loop starts a refresh of every stream once per interval. It does not wait for the results, so a slow stream delays no other.
func (c *Cache) loop() {
	defer close(c.stopped)
	var running errgroup.Group
	running.SetLimit(maxFetches)
	defer running.Wait()
	ticker := time.NewTicker(c.interval())
	defer ticker.Stop()
	for {
		select {
		case <-c.ctx.Done():
			return
		case <-c.wake:
			ticker.Reset(c.interval())
			continue
		case <-ticker.C:
		}
		idle := true
		for e := range c.active {
			if idle = false; e.busy.CompareAndSwap(false, true) {
				running.Go(func() error {
					defer e.busy.Store(false)
					c.attempted.Store(new(time.Now()))
					c.refresh(c.ctx, e)
					return nil
				})
			}
		}
		if idle {
			c.attempted.Store(new(time.Now()))
		}
	}
}

// active yields the streams that can still change.
func (c *Cache) active(yield func(*entry) bool) {
	for _, value := range c.entries.Range {
		if e := value.(*entry); e.view.Load().Snapshot.Stream.Status != cbqs.Closed && !yield(e) {
			return
		}
	}
}

// Refresh fetches every stream again and waits for all attempts. Stats reports the results.
func (c *Cache) Refresh(ctx context.Context) {
	var running errgroup.Group
	running.SetLimit(maxFetches)
	for e := range c.active {
		running.Go(func() error {
			c.refresh(ctx, e)
			return nil
		})
	}
	running.Wait()
}

func (c *Cache) refresh(ctx context.Context, e *entry) {
	v, err := c.fetch(ctx, e.id)
	if err == nil {
		err = c.accept(e, v)
	}
	c.record(ctx, e, err)
}

func (c *Cache) fetch(ctx context.Context, stream cbqs.ID) (*view, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	s, err := c.cfg.Source.Snapshot(ctx, stream)
	if err != nil {
		return nil, err
	}
	return &view{Snapshot: s, Seen: c.cfg.Now()}, nil
}

// record counts and logs the result of a refresh, and saves the snapshot if needed.
func (c *Cache) record(ctx context.Context, e *entry, err error) {
	if ctx.Err() != nil {
		return
	}
	c.attempts.Add(1)
	if e.failing.Store(err != nil); err != nil {
		c.failures.Add(1)
		c.warnThrottled("cannot refresh a snapshot; the last one stays in use", e.id, err)
	}
	if err := c.keep(ctx, e, err != nil); err != nil {
		c.warnThrottled("cannot save a snapshot for use after a restart", e.id, err)
	}
}

// accept makes v the stream's view if it is newer. A slightly older view is not an error: the nodes behind one URL may differ by a block.
func (c *Cache) accept(e *entry, v *view) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	s, old := v.Snapshot, e.view.Load()
	if err := c.check(e.id, s); err != nil {
		return err
	}
	switch {
	case old == nil && c.count >= maxStreams:
		return fmt.Errorf("the broker already serves %d streams", maxStreams)
	case old == nil:
		c.count++
	case s.Height == old.Snapshot.Height && !reflect.DeepEqual(s, old.Snapshot):
		return fmt.Errorf("the chain returned two different snapshots of height %d; a change needs a new height", s.Height)
	case s.CheckAge(old.Snapshot.Height) != nil: // without this error, revocations would be ignored silently
		return fmt.Errorf("the chain has gone back from height %d to %d; its snapshots are ignored until it is past the former height", old.Snapshot.Height, s.Height)
	case s.Height <= old.Snapshot.Height:
		return nil
	default:
		defer close(old.replaced)
	}
	c.origin = origin{s.ChainInstanceID, s.Provider.Provider}
	c.chain.saw(sighting{s.Height, v.Seen})
	if newest := c.newest.Load(); newest == nil || s.Height > newest.Height {
		c.advance(newest, s)
	}
	v.replaced = make(chan struct{})
	e.view.Store(v)
	return nil
}

func (c *Cache) check(stream cbqs.ID, s *cbqs.Snapshot) error {
	p, want := s.Provider, c.origin
	switch {
	case s.Stream.StreamID != stream:
		return fmt.Errorf("%w: it is for %s", errOtherStream, s.Stream.StreamID)
	case want.ChainInstance != cbqs.ID{} && s.ChainInstanceID != want.ChainInstance:
		return fmt.Errorf("%w: its chain instance is %s, not %s", errForeign, s.ChainInstanceID, want.ChainInstance)
	case p.Provider != want.Provider:
		return fmt.Errorf("%w: its provider is %s, not %s", errForeign, p.Provider, want.Provider)
	}
	return nil
}

func (c *Cache) signsFor(s *cbqs.Snapshot) bool {
	return slices.Contains(c.cfg.Keys, s.Provider.SigningKey)
}

// advance records s as the newest snapshot that the cache has seen of any stream.
func (c *Cache) advance(old, s *cbqs.Snapshot) {
	before := c.interval()
	if c.newest.Store(s); c.interval() != before {
		wake.Up(c.wake)
	}
	if len(c.cfg.Keys) > 0 && !c.signsFor(s) && (old == nil || old.Provider.SigningKey != s.Provider.SigningKey) {
		c.cfg.Log.Error("NONE OF THIS BROKER'S KEYS IS THE PROVIDER'S SIGNING KEY: appends fail until it runs with that key",
			"provider", s.Provider.Provider, "signing_key", s.Provider.SigningKey, "since_height", s.Provider.SigningKeySince)
	}
}
