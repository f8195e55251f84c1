package room

import (
	"context"
	"errors"
	"fmt"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Report says who uses the room.
func (k *Keeper) Report(ctx context.Context) (none api.Room, err error) {
	if err := k.readBounds(ctx); err != nil {
		return none, err
	}
	b := k.bounds.Load()
	report := api.Room{Bound: b.bytes, Shares: b.shared, Senders: []api.Sender{}, Dropped: append([]ep.Dropped{}, k.Dropped()...)}
	for _, stream := range []string{"CHAT", "INBOX", "DLV", "DM", "TASK"} {
		info, err := k.info(ctx, stream)
		if err != nil {
			return none, err
		}
		report.Streams = append(report.Streams, api.StreamUse{Stream: stream, Bytes: int64(info.State.Bytes)})
	}
	measure := func(u *usage, read func(context.Context) (holdings, error)) map[string]int64 {
		u.mu.Lock()
		defer u.mu.Unlock()
		held, failed := read(ctx)
		err = errors.Join(err, failed)
		return held.bySender()
	}
	posts := measure(&k.posts, func(ctx context.Context) (holdings, error) {
		err := k.refresh(ctx, &k.posts, "CHAT")
		return k.posts.held, err
	})
	direct := measure(&k.direct.usage, k.unreadDirect)
	tasks := measure(&k.tasks.usage, k.waitingTasks)
	for _, name := range sorted.Set(sorted.Keys(posts), sorted.Keys(direct), sorted.Keys(tasks)) {
		report.Senders = append(report.Senders, api.Sender{Principal: name, Posts: posts[name], Direct: direct[name], Tasks: tasks[name]})
	}
	return report, err
}

// Frontier has the last sequences of DM and TASK.
type Frontier struct{ direct, tasks uint64 }

// Frontier returns the last sequences now.
func (k *Keeper) Frontier(ctx context.Context) (Frontier, error) {
	direct, err := k.info(ctx, "DM")
	tasks, failed := k.info(ctx, "TASK")
	return Frontier{direct.State.LastSeq, tasks.State.LastSeq}, errors.Join(err, failed)
}

// Purge removes the direct messages from and to a principal, and its tasks, up to a frontier. A task that a holder has taken stays.
func (k *Keeper) Purge(ctx context.Context, who wire.Principal, upTo Frontier) (purged api.Purged, err error) {
	k.tidying.Lock()
	defer k.tidying.Unlock()
	mail := map[string]uint64{k.name.Subject("inst.*.*", who.Dot()): upTo.direct, k.name.Subject("inst", who.Dot(), ">"): upTo.direct}
	if purged.Direct, err = k.purgeUpTo(ctx, "DM", mail); err != nil {
		return purged, err
	}
	all, roles, err := k.tasksByRole(ctx)
	if err != nil {
		return purged, err
	}
	for subject, tasks := range all {
		if r := routeOf(subject); r.sender == who.Dot() && !reachable(r.to) {
			purged.Unreadable += uint64(len(tasks))
		}
	}
	for _, role := range sorted.Keys(roles) {
		subject := k.name.Subject("svc", role, who.Dot())
		if roles[role][subject] == nil {
			continue
		}
		dropped, err := k.sift(ctx, role, func(m *store.Delivery) bool { return m.Subject != subject || m.Seq > upTo.tasks })
		purged.Tasks += uint64(len(dropped[subject]))
		purged.TasksLeft += uint64(max(len(roles[role][subject])-len(dropped[subject]), 0))
		if err != nil {
			return purged, fmt.Errorf("after %s: %w", textfmt.Count(purged.Tasks, "task"), err)
		}
	}
	return purged, nil
}
