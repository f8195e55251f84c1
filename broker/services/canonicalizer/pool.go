package canonicalizer

import (
	"context"
	"errors"
	"slices"

	"github.com/cotalctl/cotalctl/broker/services/admission"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

type pool struct {
	durable *store.Durable
	// stored has the sequences of the items that this process has enqueued and not yet seen delivered. The consumer counts a new item only
	// shortly after the stream acknowledges it; without this list the last free place could be given out twice.
	stored []uint64
}

// checkRoom refuses if the pool is full, or if its consumer is missing or was edited.
func (c *canonicalizer) checkRoom(ctx context.Context, name string, capacity uint64) error {
	serialized := ahead(func() error { _, err := c.submissions.Info(ctx); return err })
	p := c.pools[name]
	info, err := p.durable.Info(ctx)
	if err := serialized(); err != nil { // the durable must allow only one pending submission, or two could take the pool's last place
		return err
	}
	if errors.Is(err, store.ErrEdited) || store.CodeOf(err) == store.CodeNoConsumer {
		c.report(err)
		return ep.Refuse(ep.Unavailable, "%v", err)
	} else if err != nil {
		return err
	}
	delivered, _ := slices.BinarySearch(p.stored, info.Delivered.Stream+1)
	p.stored = p.stored[delivered:]
	if held := max(info.NumPending, uint64(len(p.stored))) + uint64(info.NumAckPending); held >= capacity {
		return ep.Refuse(ep.ResourceExhausted, "the pool %s is full: it holds %d of %d", name, held, capacity)
	}
	return nil
}

// enqueue ensures that accepted work is in its pool or has ended. For a fresh acceptance it skips that check and stores the item.
func (c *canonicalizer) enqueue(ctx context.Context, d *ep.Decision, fresh bool) error {
	w := d.Work(c.Space, c.endpoint)
	item, err := d.Item()
	if err != nil {
		return err
	}
	for ; ; fresh = false {
		if !fresh {
			if missing, err := admission.MissingItem(ctx, c.items.Conn, w, d); err != nil || missing == nil {
				return err
			}
		}
		if c.Now().UnixMilli() >= d.WorkExpiry {
			return c.expire(ctx, d)
		}
		seq, err := c.items.Update(ctx, w.Item(d.Pool()), item, 0)
		if p := c.pools[d.Pool()]; err == nil && p != nil { // an earlier contract may have had other pools
			p.stored = append(p.stored, seq)
		}
		if !errors.Is(err, store.ErrLost) {
			return err
		}
	}
}

// expire ends work that expired before it reached its pool, where no worker would ever see it. This is rare, so it opens a commit login
// only when it is needed.
func (c *canonicalizer) expire(ctx context.Context, d *ep.Decision) error {
	nc, err := c.Connect(ctx, duty.Login{Profile: "commit", Account: duty.InAuthority, Params: duty.Params{"endpoint": c.endpoint}})
	if err != nil {
		return err
	}
	defer nc.Close()
	return admission.SettleItem(ctx, nc, d.Work(c.Space, c.endpoint), d.Pool(), nil, c.Now())
}
