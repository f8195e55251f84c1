package room

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

func (k *Keeper) durable(nc *nats.Conn, role string) *store.Durable {
	return &store.Durable{Conn: nc, Stream: k.name.Stream("TASK"), Name: "svc_" + role, Filter: k.name.Subject("svc", role, ">")}
}

// hold connects as a reader of a role. It creates the durable if nobody has had the role.
func (k *Keeper) hold(ctx context.Context, role string) (*nats.Conn, error) {
	if _, err := k.durable(k.inspector, role).Info(ctx); store.CodeOf(err) == store.CodeNoConsumer {
		nc, err := k.dial(ctx, "provisioner", "TASK", map[string]any{"role": role})
		if err != nil {
			return nil, err
		}
		defer nc.Close()
		if err := k.durable(nc, role).Ensure(ctx); err != nil {
			return nil, err
		}
	}
	holder := map[string]any{"owner": Self.Owner, "actor": Self.Actor, "uid": nobody, "messages": true, "role": role}
	return k.dial(ctx, "read-mediator", "TASK", map[string]any{"endpoint": ep.Delivery, "instance": nobody, "epoch": "1", "callers": []any{holder}})
}

// widen raises the max_ack_pending of a role's durable to reach, if more tasks wait than the server's default allows. It leaves any other
// value alone, and updates queue.
func (k *Keeper) widen(ctx context.Context, role string, queue *nats.ConsumerInfo) error {
	if lengthOf(queue) <= window || queue.Config.MaxAckPending != window {
		return nil
	}
	nc, err := k.dial(ctx, "provisioner", "TASK", map[string]any{"role": role})
	if err != nil {
		return err
	}
	defer nc.Close()
	config := queue.Config
	config.MaxAckPending = reach
	body, _ := json.Marshal(map[string]any{"stream_name": queue.Stream, "action": "update", "config": config}) // it was decoded from JSON
	subject := "$JS.API.CONSUMER.CREATE." + queue.Stream + "." + queue.Name + "." + config.FilterSubject
	return store.Request(ctx, nc, &nats.Msg{Subject: subject, Data: body}, queue)
}

// sift takes the tasks of a role that no holder has. It acknowledges those that keep refuses, and returns them. It gives the others back in
// turns, and the broker delivers them in that order. It ends early when it holds as many as the durable lends.
func (k *Keeper) sift(ctx context.Context, role string, keep func(*store.Delivery) bool) (dropped holdings, err error) {
	nc, err := k.hold(ctx, role)
	if err != nil {
		return nil, err
	}
	defer nc.Close()
	tasks := k.durable(nc, role)
	info, err := tasks.Info(ctx)
	if err != nil {
		return nil, err
	}
	if err := k.widen(ctx, role, info); err != nil {
		k.narrow.Do(func() {
			k.Log.Warn("only the first 1,000 tasks of a role take turns", "role", role, "error", err, "hint", "allow a max_ack_pending of 10000")
		})
	}
	most := reach
	if lends := info.Config.MaxAckPending; lends > 0 {
		most = min(most, lends)
	}
	var kept []*store.Delivery
	defer func() { err = errors.Join(err, k.giveBack(ctx, nc, append(kept, tasks.Drain()...))) }()
	dropped = holdings{}
	for left := lengthOf(info); left > 0 && len(kept) < most; {
		batch, err := tasks.Fetch(ctx, min(left, most-len(kept), window), 0)
		var refused []*store.Delivery
		for _, m := range batch {
			if err != nil || keep(m) {
				kept = append(kept, m)
			} else {
				refused = append(refused, m)
				dropped[m.Subject] = append(dropped[m.Subject], message{at: m.Time.UnixMilli()})
			}
			m.Data = nil // its size is still known
		}
		if err = cmp.Or(err, acknowledge(ctx, refused)); err != nil || len(batch) == 0 {
			return dropped, err
		}
		left -= len(batch)
	}
	return dropped, nil
}

// giveBack returns tasks to their role, and corrects what the keeper knows of their sizes. If it fails, they return after ack_wait.
func (k *Keeper) giveBack(ctx context.Context, nc *nats.Conn, tasks []*store.Delivery) error {
	tasks = inTurns(tasks)
	seen := holdings{}
	for _, m := range tasks {
		seen[m.Subject] = append(seen[m.Subject], message{size: sizeOf(m.Msg)})
	}
	k.tasks.noting.Lock()
	for subject, noted := range k.tasks.noted {
		if seen[subject] == nil {
			seen[subject] = noted
		}
	}
	k.tasks.noted = seen
	k.tasks.noting.Unlock()
	for i, m := range tasks {
		if i == len(tasks)-1 {
			return m.Answer(ctx, store.Nak)
		}
		if err := nc.Publish(m.Reply, []byte(store.Nak)); err != nil {
			return err
		}
	}
	return nil
}

// inTurns orders tasks so that each sender has one before any has a second. The sender with the fewest begins.
func inTurns(tasks []*store.Delivery) []*store.Delivery {
	slices.SortFunc(tasks, func(a, b *store.Delivery) int { return cmp.Compare(a.Seq, b.Seq) })
	round, count := map[*store.Delivery]int{}, map[string]int{}
	for _, m := range tasks {
		round[m] = count[m.Subject]
		count[m.Subject]++
	}
	slices.SortStableFunc(tasks, func(a, b *store.Delivery) int { return cmp.Or(round[a]-round[b], count[a.Subject]-count[b.Subject]) })
	return tasks
}
