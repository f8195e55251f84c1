package drain

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/admission"
	"github.com/cotalctl/cotalctl/cotal/store"
)

const (
	// maxHeld limits how many items of other targets the cleaner pulls and holds. It is half of a pool's max_ack_pending, so that the owner
	// can keep working.
	maxHeld = 512
	// A pull returns nothing while the consumer lags behind its stream, and always if the owner has reached max_ack_pending.
	maxEmpty, pullWait = 8, 250 * time.Millisecond
	// giveBackWait is the timeout for returning the held items after ctx has ended.
	giveBackWait = 2 * time.Second
)

// cleanPools ends the retiring lifecycle's pool work, removes the items from the pools, and then revokes the logins that it used. It touches
// only the pools that the entries name.
func (o *operation) cleanPools(ctx context.Context, rows []admission.Row) error {
	var used []*nats.Conn
	err := o.eachEndpoint(ctx, rows, func(m *mediator, rows []admission.Row) error {
		byPool, pools := map[string][]admission.Row{}, []any{}
		for _, r := range rows {
			if byPool[r.Pool()] = append(byPool[r.Pool()], r); len(byPool[r.Pool()]) == 1 {
				pools = append(pools, r.Pool())
			}
		}
		endpoint, c := rows[0].Work.Endpoint, cleanup{operation: o, mediator: m}
		var err error
		if c.executor, err = o.dial(ctx, "retirement-executor", executor, map[string]any{"endpoint": endpoint, "pools": pools}); err != nil {
			return err
		}
		used = append(used, c.executor)
		defer c.executor.Close()
		if c.cleaner, err = o.dial(ctx, "retirement-cleaner", cleaner, map[string]any{"endpoint": endpoint, "pools": pools}); err != nil {
			return err
		}
		used = append(used, c.cleaner)
		defer c.cleaner.Close()
		for _, pool := range slices.Sorted(maps.Keys(byPool)) {
			if err := c.clean(ctx, endpoint, pool, byPool[pool]); err != nil {
				return err
			}
		}
		return nil
	})
	if len(used) == 0 {
		return err
	}
	return errors.Join(err, o.Revoke(ctx, used))
}

// cleanup has the logins for cleaning one endpoint's pools.
type cleanup struct {
	*operation
	mediator          *mediator
	executor, cleaner *nats.Conn
}

// clean settles and removes the items of one pool. It finds them by their entries, not by deliveries, so it never waits for the owner or for
// other work.
func (c cleanup) clean(ctx context.Context, endpoint, pool string, rows []admission.Row) error {
	var mu sync.Mutex
	var stored []uint64
	err := together(ctx, rows, func(ctx context.Context, r admission.Row) error {
		seq, err := c.end(ctx, r)
		mu.Lock()
		defer mu.Unlock()
		if seq != 0 {
			stored = append(stored, seq)
		}
		return err
	})
	if err != nil || len(stored) == 0 {
		return err
	}
	slices.Sort(stored)
	err = takeOut(ctx, admission.PoolDurable(c.cleaner, c.Space, endpoint, pool), stored)
	if store.CodeOf(err) == store.CodeNoConsumer { // the pool's consumer was deleted; the items are settled, which is enough
		return nil
	}
	return err
}

// end ends an entry's item with the executor's login, and verifies the result with the cleaner's. It returns the item's sequence, or 0 if it is
// not in the pool.
func (c cleanup) end(ctx context.Context, r admission.Row) (uint64, error) {
	d, err := c.mediator.Acceptance(ctx, r)
	if err != nil {
		return 0, err
	}
	if err := admission.SettleItem(ctx, c.executor, r.Work, r.Pool(), c.retires, c.Now()); err != nil {
		return 0, err
	}
	if end, err := admission.EndOf(ctx, store.Stream(c.cleaner, c.Space.Stream("EPF")), c.Space, r.Work.Endpoint, d); err != nil {
		return 0, err
	} else if end == admission.NotEnded {
		return 0, fmt.Errorf("%s has no terminal fact yet", r.Work.Item(r.Pool()))
	}
	item, err := store.Stream(c.mediator.probe, c.Space.Stream("EPW")).Get(ctx, r.Work.Item(r.Pool()))
	return item.Seq, err
}

// takeOut acknowledges the settled items with the given ascending sequences. The server accepts an acknowledgement only for a delivered
// item, so takeOut pulls the undelivered ones. It holds other items that arrive with them, and returns those at the end. An item behind
// more than maxHeld others stays in the pool; the owner drops it later.
func takeOut(ctx context.Context, pool *store.Durable, ended []uint64) (err error) {
	var held []string
	var pulled uint64 // on a cluster the consumer's info can lag behind its deliveries
	defer func() {
		pool.Close()
		err = errors.Join(err, giveBack(ctx, pool.Conn, held))
	}()
	for empty := 0; ; {
		info, err := pool.Info(ctx)
		if err != nil {
			return err
		}
		delivered, _ := slices.BinarySearch(ended, max(info.Delivered.Stream, pulled)+1)
		err = together(ctx, ended[:delivered], func(ctx context.Context, seq uint64) error {
			return store.Reply(ctx, pool.Conn, pool.AckSubject(seq, info.Delivered.Consumer), store.Ack)
		})
		if ended = ended[delivered:]; err != nil || len(ended) == 0 || len(held) >= maxHeld || empty == maxEmpty {
			return err
		}
		batch, err := pool.Fetch(ctx, min(len(ended), maxHeld-len(held)), pullWait) // a batch this small cannot go past the last settled item
		for _, m := range batch {
			if _, ours := slices.BinarySearch(ended, m.Seq); !ours {
				held = append(held, m.Reply)
			}
			pulled = max(pulled, m.Seq)
		}
		if err != nil {
			return err
		} else if len(batch) == 0 {
			empty++
		}
	}
}

func giveBack(ctx context.Context, nc *nats.Conn, held []string) error {
	if ctx.Err() != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), giveBackWait)
		defer cancel()
	}
	for _, ackSubject := range held { // sequentially, to keep their order
		if err := store.Reply(ctx, nc, ackSubject, store.Nak); err != nil {
			return err
		}
	}
	return nil
}
