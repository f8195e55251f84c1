package backlog

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/wake"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	maxPull    = 10 * time.Second // also bounds how long a pull that was lost with its connection goes unnoticed
	ackWait    = time.Minute
	maxAnswers = 1024 // limit for one query
)

// Queue reads all durables of one kind as if they were one. A read waits in a pull request at the broker. A Queue is safe for concurrent
// use.
type Queue struct {
	conn     *nats.Conn
	durables []*durable

	releasing sync.Mutex // keeps a slow release from giving back what was read after a later one

	mu       sync.Mutex
	held     []ep.Stored     // delivered, and not yet taken
	lent     map[string]loan // delivered, and not yet answered, by [Entry]
	failure  error
	releases int
	released time.Time      // when the latest release arrived; a write holds releasing too
	changed  wake.Broadcast // sent when any of these changes
}

type loan struct {
	receipt string
	at      time.Time
}

type pull struct {
	ends   time.Time
	cancel func()
	done   chan struct{}
}

// NewQueue returns the queue of a kind such as [ep.OfDirect], or nil if the ACL entry grants the lifecycle no such durable.
func NewQueue(nc *nats.Conn, space ep.Space, who ep.Caller, acl *ep.ACL, of string) *Queue {
	durables := durablesOf(nc, space, who, acl, of)
	if len(durables) == 0 {
		return nil
	}
	return &Queue{conn: nc, durables: durables, lent: map[string]loan{}}
}

// Read sends the query's acknowledgements and then returns items. If none is ready, it waits for one until the given time.
func (q *Queue) Read(ctx context.Context, query ep.Query, until time.Time) ([]ep.Stored, error) {
	return q.ReadAsked(ctx, query, time.Now(), until)
}

// ReadAsked is [Queue.Read] for a service whose handlers may start out of order. asked is when the query arrived. It returns no items if a
// query with Release arrived later, because the caller is then gone, and a message that it took would wait for ack_wait.
func (q *Queue) ReadAsked(ctx context.Context, query ep.Query, asked, until time.Time) ([]ep.Stored, error) {
	err := q.answer(ctx, map[string][]string{store.Ack: query.Ack, store.Nak: query.Nak, store.Term: query.Term, store.InProgress: query.Keep})
	if err == nil && query.Release {
		err = q.release(ctx, asked)
	}
	if err != nil || query.OnlyAnswers() {
		return nil, err
	}
	return q.take(ctx, query.Limit(), asked, until)
}

// Waiting returns, for each durable, how many messages are not acknowledged.
func (q *Queue) Waiting(ctx context.Context) (counts []uint64, err error) {
	for _, d := range q.durables {
		info, err := d.Info(ctx)
		if err != nil {
			return nil, err
		}
		counts = append(counts, info.NumPending+uint64(info.NumAckPending))
	}
	return counts, nil
}

// PutBack returns items to the front of the queue.
func (q *Queue) PutBack(items []ep.Stored) {
	if len(items) > 0 {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.held = slices.Concat(items, q.held)
		q.changed.Send()
	}
}

func (q *Queue) take(ctx context.Context, limit int, asked, until time.Time) (items []ep.Stored, err error) {
	over := time.NewTimer(time.Until(until))
	defer over.Stop()
	q.mu.Lock()
	defer q.mu.Unlock()
	for first, releases := true, q.releases; releases == q.releases && !asked.Before(q.released) && ctx.Err() == nil; first = false {
		if n := min(limit, len(q.held)); n > 0 {
			items = slices.Clone(q.held[:n])
			q.held = slices.Delete(q.held, 0, n)
			return items, nil
		} else if err, q.failure = q.failure, nil; err != nil {
			return nil, err
		}
		waiting := time.Now().Before(until)
		for _, d := range q.durables {
			if d.pull == nil && (first || waiting) {
				q.start(d, limit, until)
			}
		}
		if !waiting && !slices.ContainsFunc(q.durables, func(d *durable) bool { return d.pull != nil && !d.pull.ends.After(until) }) {
			break
		}
		changed := q.changed.Next()
		q.mu.Unlock()
		select {
		case <-changed:
		case <-over.C:
		case <-ctx.Done():
		}
		q.mu.Lock()
	}
	return nil, ctx.Err()
}

// start begins a pull from one durable. The pull can outlast the read that started it; its messages are then kept for the next read.
func (q *Queue) start(d *durable, limit int, until time.Time) {
	ctx, cancel := context.WithCancel(context.Background())
	p, wait := &pull{until, cancel, make(chan struct{})}, max(time.Until(until), 0)
	if d.pull = p; wait > maxPull {
		p.ends, wait = time.Now().Add(maxPull), maxPull
	}
	go func() {
		defer close(p.done)
		defer cancel()
		batch, err := d.Fetch(ctx, limit, wait)
		if ctx.Err() != nil {
			batch, err = append(batch, d.Drain()...), nil // the broker drops a pull that has no listener
		}
		q.mu.Lock()
		defer q.mu.Unlock()
		q.hold(d, batch)
		if d.pull = nil; err != nil {
			q.failure = err
		}
		q.changed.Send()
	}()
}

func (q *Queue) hold(d *durable, batch []*store.Delivery) {
	if len(q.lent) > maxAnswers {
		maps.DeleteFunc(q.lent, func(_ string, l loan) bool { return time.Since(l.at) > ackWait })
	}
	for _, m := range batch {
		item, ok := d.open(m)
		if !ok {
			slog.Warn("a durable copy was discarded", "subject", ep.Cut(m.Subject, 200))
			_ = q.conn.Publish(m.Reply, []byte(store.Term)) // if this is lost, the junk is redelivered
			continue
		}
		item.Receipt = receipt(d, m)
		q.held, q.lent[Entry(item.Receipt)] = append(q.held, item), loan{item.Receipt, time.Now()}
	}
}

// answer acknowledges, naks or terminates the message of each receipt, and returns once the broker has all those answers.
func (q *Queue) answer(ctx context.Context, receipts map[string][]string) error {
	var answers []func(context.Context) error
	answered := map[string]bool{}
	for answer, list := range receipts {
		for _, receipt := range list {
			m, err := q.delivery(receipt)
			if err != nil {
				return err
			} else if len(answers) == maxAnswers {
				return ep.Refuse(ep.BadRequest, "a query may have at most %d answers", maxAnswers)
			}
			answers = append(answers, func(ctx context.Context) error { return m.Answer(ctx, answer) })
			answered[Entry(receipt)] = true
		}
	}
	q.mu.Lock()
	q.held = slices.DeleteFunc(q.held, func(item ep.Stored) bool { return answered[Entry(item.Receipt)] })
	maps.DeleteFunc(q.lent, func(entry string, _ loan) bool { return answered[entry] })
	for _, receipt := range receipts[store.InProgress] {
		q.lent[Entry(receipt)] = loan{receipt, time.Now()}
	}
	q.mu.Unlock()
	return store.Each(ctx, answers, func(ctx context.Context, send func(context.Context) error) error { return send(ctx) })
}

// release makes the broker redeliver unacknowledged messages: all of those in the lifecycle's own durables, and from a role's durable only
// those that this queue took.
func (q *Queue) release(ctx context.Context, asked time.Time) error {
	q.releasing.Lock()
	defer q.releasing.Unlock()
	if asked.Before(q.released) { // a later release has done the work
		return nil
	}
	q.mu.Lock()
	q.released = asked
	q.mu.Unlock()
	q.stop()
	q.mu.Lock()
	lent := q.lent
	q.held, q.lent = nil, map[string]loan{}
	q.failure = nil
	q.mu.Unlock()
	var receipts []string
	for _, l := range lent {
		if time.Since(l.at) < ackWait && len(receipts) < maxAnswers { // after ack_wait, another holder of the role may have the message
			receipts = append(receipts, l.receipt)
		}
	}
	if q.durables[0].shared {
		return q.answer(ctx, map[string][]string{store.Nak: receipts})
	}
	return store.Each(ctx, q.durables, func(ctx context.Context, d *durable) error { return d.GiveBack(ctx) })
}

// stop ends all waiting reads and pulls.
func (q *Queue) stop() {
	q.mu.Lock()
	var pulls []*pull
	for _, d := range q.durables {
		if d.pull != nil {
			pulls = append(pulls, d.pull)
		}
	}
	q.releases++
	q.changed.Send()
	q.mu.Unlock()
	for _, p := range pulls {
		p.cancel()
	}
	for _, p := range pulls {
		<-p.done
	}
}

// Close stops the queue and gives back what no read has taken. The connection must be flushed or closed after it.
func (q *Queue) Close() {
	q.stop()
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, item := range q.held {
		m, _ := q.delivery(item.Receipt)               // cannot fail: this queue made the receipt
		_ = q.conn.Publish(m.Reply, []byte(store.Nak)) // if this is lost, the item is redelivered after ack_wait
	}
	q.held = nil
}
