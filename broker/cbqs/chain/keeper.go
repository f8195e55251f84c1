package chain

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// Keeper stores the last snapshots, so that a broker that starts during an outage of the chain still knows them and their age.
// A name is the 64 hex digits of a stream, or "origin" for the pinned chain instance and provider.
type Keeper interface {
	// Load returns nil for a name that was never saved.
	Load(ctx context.Context, name string) ([]byte, error)
	Save(ctx context.Context, name string, data []byte) error
}

const originName = "origin"

// Restore reads the chain instance and provider that the Keeper has saved. It fails if they differ from the Config, because a store
// contains the streams of one provider on one chain. Call it before the first Get.
func (c *Cache) Restore(ctx context.Context) error {
	var kept origin
	data, err := c.read(ctx, originName)
	if data == nil {
		return err
	}
	if json.Unmarshal(data, &kept) != nil {
		return fmt.Errorf("%w: the saved record of its provider and chain is damaged", ErrOtherOrigin)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if o := c.origin; o.ChainInstance != (cbqs.ID{}) && o.ChainInstance != kept.ChainInstance || o.Provider != kept.Provider {
		return fmt.Errorf("%w: it holds the streams of provider %s on chain instance %s", ErrOtherOrigin, kept.Provider, kept.ChainInstance)
	}
	c.origin, c.originKept = kept, true
	return nil
}

// ErrOtherOrigin is returned by Restore if the store was used with another provider or chain.
var ErrOtherOrigin = errors.New("the store belongs to another provider or chain")

// load returns the saved view of a stream, or nil if it is missing or damaged.
func (c *Cache) load(stream cbqs.ID) (*view, error) {
	v := new(view)
	data, err := c.read(c.ctx, hex.EncodeToString(stream[:]))
	if data == nil {
		return nil, err
	}
	if err := json.Unmarshal(data, v); err != nil || v.Snapshot == nil || v.Seen.IsZero() {
		c.warnThrottled("the saved snapshot is damaged; it will be fetched from the chain again", stream, err)
		return nil, nil
	}
	// The instance that saved the view may have had a fast clock.
	if now := c.cfg.Now(); v.Seen.After(now) {
		v.Seen = now
	}
	return v, nil
}

// keep saves a stream's snapshot if the saved one would lead to other decisions after a restart, or has reached a quarter of its maximum
// age. During an outage it always saves, since no newer snapshot will come.
func (c *Cache) keep(ctx context.Context, e *entry, outage bool) error {
	e.keeping.Lock()
	defer e.keeping.Unlock()
	v := e.view.Load()
	s := v.Snapshot
	if c.cfg.Keeper == nil || s == e.kept {
		return nil
	}
	if e.kept != nil && !outage && s.Height-e.kept.Height <= max(s.Params.MaxSnapshotAgeBlocks/4, 10) && decidesAlike(*s, *e.kept) {
		return nil
	}
	if err := c.keepOrigin(ctx); err != nil {
		return err
	}
	if err := c.write(ctx, hex.EncodeToString(e.id[:]), v); err != nil {
		return err
	}
	e.kept = s
	return nil
}

// decidesAlike compares two snapshots, ignoring the fields that change with every block, settlement or new stream.
func decidesAlike(a, b cbqs.Snapshot) bool {
	served := (a.CheckAccount() == nil) == (b.CheckAccount() == nil)
	a.Height, a.Account, a.Provider.AssignedStreams = b.Height, b.Account, b.Provider.AssignedStreams
	return served && reflect.DeepEqual(a, b)
}

func (c *Cache) keepOrigin(ctx context.Context) error {
	c.mu.Lock()
	o, done := c.origin, c.originKept
	c.mu.Unlock()
	if done {
		return nil
	}
	if err := c.write(ctx, originName, o); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.originKept = true
	return nil
}

func (c *Cache) read(ctx context.Context, name string) ([]byte, error) {
	if c.cfg.Keeper == nil {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	return c.cfg.Keeper.Load(ctx, name)
}

func (c *Cache) write(ctx context.Context, name string, value any) error {
	data, err := json.Marshal(value)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	return c.cfg.Keeper.Save(ctx, name, data)
}
