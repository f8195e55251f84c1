package room

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/wake"
	"github.com/cotalctl/cotalctl/wire"
)

// TASK is a work queue. It allows no second consumer and denies a purge, so the keeper learns the sizes of tasks from a subscription, and
// changes the queue as a holder of the role would: see sift.

// longQueue is how many tasks of one sender may wait ahead of another's.
const longQueue = 8

// reach is how many tasks of a role the keeper leaves unacknowledged at once, and so can reorder. It is limited because the server stores a
// consumer's pending messages as one record.
const reach = 10_000

// turns remembers which queues are in turns already.
type turns struct {
	marks     map[string]turnMark // by %role
	notBefore time.Time
	postponed bool
}

// turnMark changes when a role gets or delivers a task.
type turnMark struct{ delivered, pending uint64 }

func (k *Keeper) noteTask(m *nats.Msg) {
	if !k.bounds.Load().shared {
		return
	}
	k.tasks.noting.Lock()
	defer k.tasks.noting.Unlock()
	if k.tasks.noted == nil {
		k.tasks.noted = holdings{}
	}
	k.tasks.noted[m.Subject] = append(k.tasks.noted[m.Subject], message{size: sizeOf(m)})
	wake.Up(k.arrived)
}

// waitingTasks returns the stored tasks. Those that the keeper has not seen share the bytes that the others leave unexplained. The caller
// holds the lock of k.tasks.
func (k *Keeper) waitingTasks(ctx context.Context) (holdings, error) {
	q := &k.tasks
	q.noting.Lock()
	known := slices.Collect(maps.Keys(q.noted))
	q.noting.Unlock()
	info, err := CountTasks(ctx, k.inspector, k.name.Stream("TASK"), known...)
	if err != nil {
		return nil, err
	}
	q.noting.Lock()
	defer q.noting.Unlock()
	q.noted.keepNewest(info.State.Subjects)
	unseen, rest := int64(info.State.Msgs), int64(info.State.Bytes)
	for _, messages := range q.noted {
		unseen -= int64(len(messages))
		rest -= bytesOf(messages)
	}
	guess := []message{{size: int32(min(max(rest, 0)/max(unseen, 1), k.watcher.MaxPayload()))}}
	waiting := holdings{}
	for subject, count := range info.State.Subjects {
		seen := q.noted[subject]
		waiting[subject] = append(slices.Repeat(guess, int(count)-len(seen)), seen...)
	}
	return waiting, nil
}

// reachable reports whether a durable can have the name of a %role. Nobody can read or remove the tasks of another, so they must not keep
// those of other senders out.
func reachable(role string) bool { return role != "" && wire.ValidateRole(role[1:]) == nil }

func onlyReachable(tasks holdings) holdings {
	maps.DeleteFunc(tasks, func(subject string, _ []message) bool { return !reachable(routeOf(subject).to) })
	return tasks
}

func (k *Keeper) tasksByRole(ctx context.Context) (all holdings, byRole map[string]holdings, err error) {
	k.tasks.mu.Lock()
	defer k.tasks.mu.Unlock()
	all, err = k.waitingTasks(ctx)
	byRole = map[string]holdings{}
	for to, subjects := range slice.Group(sorted.Keys(all), func(subject string) string { return routeOf(subject).to }) {
		if !reachable(to) {
			continue
		}
		byRole[to[1:]] = holdings{}
		for _, subject := range subjects {
			byRole[to[1:]][subject] = all[subject]
		}
	}
	return all, byRole, err
}

// tidyTasks lets the senders of a role take turns. In a queue that is overrun, it drops what a sender has beyond its allowance.
func (k *Keeper) tidyTasks(ctx context.Context, b bounds) error {
	all, roles, err := k.tasksByRole(ctx)
	if err != nil {
		return err
	}
	var stuck int64
	for subject, tasks := range all {
		if b.stated && !reachable(routeOf(subject).to) { // the broker counts them
			stuck += bytesOf(tasks)
		}
	}
	if used := onlyReachable(all).bySender(); b.overrun(used, stuck) {
		return k.dropTasks(ctx, b, used, roles)
	}
	maps.DeleteFunc(roles, func(_ string, waiting holdings) bool {
		long := slices.ContainsFunc(sorted.Values(waiting), func(tasks []message) bool { return len(tasks) > longQueue })
		return len(waiting) < 2 || !long
	})
	began := time.Now()
	k.turns.postponed = len(roles) > 0 && began.Before(k.turns.notBefore)
	if len(roles) == 0 || k.turns.postponed {
		return nil
	}
	marks := map[string]turnMark{}
	for role, waiting := range roles {
		mark, failed := k.takeTurns(ctx, role, waiting)
		marks[role] = mark
		err = errors.Join(err, failed)
	}
	// The role's holders get nothing during a sift, so it takes at most a tenth of the time.
	k.turns = turns{marks: marks, notBefore: began.Add(10 * time.Since(began))}
	return err
}

// takeTurns reorders the queue of a role. If more than reach tasks wait, it drops what a sender has beyond an equal part of reach.
func (k *Keeper) takeTurns(ctx context.Context, role string, waiting holdings) (turnMark, error) {
	info, err := k.durable(k.inspector, role).Info(ctx)
	if store.CodeOf(err) == store.CodeNoConsumer { // nobody has the role
		return turnMark{}, nil
	} else if err != nil {
		return turnMark{}, err
	}
	mark := turnMark{info.Delivered.Consumer, info.NumPending}
	if mark == k.turns.marks[role] {
		return mark, nil
	}
	places := math.MaxInt
	if lengthOf(info) > reach {
		places = max(reach/len(waiting), window)
	}
	seen := map[string]int{}
	dropped, err := k.sift(ctx, role, func(m *store.Delivery) bool {
		mark.delivered++
		if m.Attempt == 1 && mark.pending > 0 {
			mark.pending--
		}
		seen[m.Subject]++
		return seen[m.Subject] <= places
	})
	k.record(dropped)
	return mark, errors.Join(err, k.tell(ctx, dropped))
}

func lengthOf(queue *nats.ConsumerInfo) int { return int(queue.NumPending) + queue.NumAckPending }

// dropTasks drops what senders have beyond their share, and keeps their first tasks. used may be an estimate, so it adds up the real sizes.
// A sift may end before a long queue does. So after window/4 tasks of a sender it drops the following ones, until that sender's rest fits,
// either by the estimate or at the average size of the kept ones.
func (k *Keeper) dropTasks(ctx context.Context, b bounds, used map[string]int64, roles map[string]holdings) (failures error) {
	stored := map[string]int64{} // tasks, by sender
	for _, waiting := range roles {
		for subject, tasks := range waiting {
			stored[routeOf(subject).sender] += int64(len(tasks))
		}
	}
	bytes, kept := map[string]int64{}, map[string]int64{}
	left := maps.Clone(used)
	keep := func(m *store.Delivery) bool {
		sender := routeOf(m.Subject).sender
		size := int64(sizeOf(m.Msg))
		tooLarge := bytes[sender]+size > b.share()
		tooMany := kept[sender] >= window/4 && left[sender] > b.share() && bytes[sender]/kept[sender]*stored[sender] > b.share()
		if used[sender] > b.share() && (tooLarge || tooMany) {
			stored[sender]--
			left[sender] -= size
			return false
		}
		bytes[sender] += size
		kept[sender]++
		return true
	}
	for _, role := range sorted.Keys(roles) {
		if !slices.ContainsFunc(sorted.Keys(roles[role].bySender()), func(sender string) bool { return used[sender] > b.share() }) {
			continue
		}
		dropped, err := k.sift(ctx, role, keep)
		k.record(dropped)
		failures = errors.Join(failures, err, k.tell(ctx, dropped))
	}
	return failures
}
