package room

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// A sender may use half as many bytes of a stream as are still free, and as many places of a queue. So however many send too much, there is
// room for the next.
const (
	window      = 1000 // the unacknowledged messages that a durable lends, among which its reader can choose
	leastPlaces = 16
	tallyLife   = time.Second
)

// share is the most that an allowance gives a sender.
func (b bounds) share() int64 { return b.bytes / 3 }

// overrun reports whether a stream is nearly full, and a sender has more than an allowance gives. Clients of other makers and of earlier
// releases ask for none. stuck is the size of messages that are not in used, but fill the stream too.
func (b bounds) overrun(used map[string]int64, stuck int64) bool {
	var most int64
	total := stuck
	for _, bytes := range used {
		total += bytes
		most = max(most, bytes)
	}
	return total > b.bytes*3/4 && most > b.share()
}

// queue is DM or TASK.
type queue struct {
	usage
	tally  tally            // guarded by the lock of usage, as is pinned
	pinned map[string]int64 // by sender, the bytes of read messages that stay behind an unread one

	noting sync.Mutex
	noted  holdings // the tasks that the subscription has seen
}

// tally is what waited in a stream at one moment, and what has been allowed since.
type tally struct {
	at     time.Time
	total  int64
	bytes  map[string]int64 // by sender
	places map[route]int    // the route without a sender has those of all
}

func newTally(waiting holdings) tally {
	t := tally{at: time.Now(), bytes: map[string]int64{}, places: map[route]int{}}
	for subject, messages := range waiting {
		t.add(routeOf(subject), len(messages), bytesOf(messages))
	}
	return t
}

func (t *tally) add(r route, count int, bytes int64) {
	t.total += bytes
	t.bytes[r.sender] += bytes
	t.places[r] += count
	t.places[route{to: r.to}] += count
}

// allow grants as many of the wanted messages as fit.
func (t *tally) allow(b bounds, r route, want ep.Want) ep.Allowance {
	own, size := t.places[r], want.Bytes+int64(len(want.Subject))+128 // with the record's frame and a header
	places := max((window-t.places[route{to: r.to}]-own)/2, leastPlaces-own)
	bytes := (b.bytes - t.total - 2*t.bytes[r.sender]) / 3
	switch {
	case places <= 0:
		return ep.Allowance{Refusal: fmt.Sprintf("%s of %s already wait for %s", textfmt.Count(own, "message"), ShortName(r.sender), ShortName(r.to))}
	case bytes < size:
		return ep.Allowance{Refusal: fmt.Sprintf("%s has used up its share of the space: %s of its messages wait, and %s of all senders'",
			ShortName(r.sender), textfmt.Size(t.bytes[r.sender]), textfmt.Size(t.total))}
	}
	count := min(want.Messages, places, int(bytes/size))
	t.add(r, count, int64(count)*size)
	return ep.Allowance{Messages: count}
}

// Allow says how many direct messages or tasks a sender may add on a subject.
func (k *Keeper) Allow(ctx context.Context, want ep.Want) (ep.Allowance, error) {
	b := *k.bounds.Load()
	if !b.shared {
		return ep.Allowance{Messages: want.Messages}, nil
	}
	r := routeOf(want.Subject)
	stream, q, waiting := "DM", &k.direct, k.unreadDirect
	if strings.HasPrefix(r.to, "%") {
		stream, q, waiting = "TASK", &k.tasks, k.waitingTasks
	}
	info, err := k.info(ctx, stream)
	if err != nil {
		return ep.Allowance{}, err
	}
	few := int(info.State.Msgs)+want.Messages <= window/4
	small := int64(info.State.Bytes)+int64(want.Messages)*want.Bytes <= b.share()/4
	if few && small {
		return ep.Allowance{Messages: want.Messages}, nil
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if age := time.Since(q.tally.at); age < tallyLife {
		if allowed := q.tally.allow(b, r, want); allowed.Messages > 0 || age < busyPause {
			return allowed, nil
		}
	}
	all, err := waiting(ctx)
	if err != nil {
		return ep.Allowance{}, err
	}
	if stream == "TASK" {
		all = onlyReachable(all)
	}
	q.tally = newTally(all)
	for sender, bytes := range q.pinned {
		q.tally.add(route{sender: sender}, 0, bytes)
	}
	return q.tally.allow(b, r, want), nil
}
