package queue

import (
	"context"
	"crypto/rand"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/group"
	"github.com/cotalctl/cotalctl/broker/cbqs/store"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// Queue is one stream. It is safe for concurrent use.
type Queue struct {
	qs  *Queues
	id  cbqs.ID
	log *store.Log

	// Retention and the delivered rate use only durable settings, so that a failed write cannot evict records.
	durable   atomic.Pointer[cbqs.StreamSettings]
	delivered bucket
	solvency  atomic.Pointer[solvency]
	purged    uint64 // used only by upkeep

	// mu is never held during a store read or a caller's callback.
	mu        sync.Mutex
	state     *streamState
	journal   *store.Journal
	written   uint64 // number of journal entries added, excluding tagFloor
	unsettled *hold  // appends that wait for the last write that they depend on, or nil
	purgeable uint64 // records below this sequence may be deleted

	failure   error // the last error of the journal
	failedAt  time.Time
	reloading chan struct{} // not nil while state must be reloaded after a journal failure; closed after each attempt
	unloaded  error         // error of the last reload attempt

	appended            window
	holders             map[cbqs.Key]*window
	newLanes, newGroups creations
	traffic             map[uint64]*traffic // keyed by lane
	feeds               map[uint64]*feed    // keyed by group
}

func open(qs *Queues, id cbqs.ID) (*Queue, error) {
	q := &Queue{qs: qs, id: id, holders: map[cbqs.Key]*window{}, traffic: map[uint64]*traffic{}, feeds: map[uint64]*feed{}}
	err := q.load()
	if err == nil {
		q.log, err = qs.config.Store.Log(qs.life, store.LogConfig{
			Stream: id, Floor: q.state.floor, Snapshot: q.snapshot, Keys: qs.config.Keys, Now: qs.config.Now})
	}
	return q, err
}

// load rebuilds the state from the journal.
func (q *Queue) load() error {
	journal, entries, err := q.qs.config.Store.Journal(q.qs.life, q.id)
	var b *streamState
	if err == nil {
		b, err = readState(entries)
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.reloading != nil {
		close(q.reloading)
	}
	if q.unloaded = err; err != nil {
		q.reloading = make(chan struct{})
		return err
	}
	q.state, q.journal, q.reloading, q.purgeable = b, journal, nil, max(q.purgeable, b.floor)
	q.durable.Store(b.settings)
	for id, f := range q.feeds {
		if b.groups[id] == nil {
			f.end(errNoGroup)
		}
		f.wake()
	}
	return nil
}

func (q *Queue) snapshot() *cbqs.Snapshot { return q.qs.config.Chain.Latest(q.id) }

func (q *Queue) durableSettings() cbqs.StreamSettings {
	return settingsOr(q.durable.Load(), q.snapshot())
}

func (q *Queue) moment() group.Moment { return group.Moment{NowMS: q.qs.nowMS(), Floor: q.log.Floor()} }

// enter locks q.mu, waiting for a reload in progress. If it returns an error, the lock is not held.
func (q *Queue) enter(ctx context.Context) error {
	for q.qs.life.Err() == nil {
		q.mu.Lock()
		if q.reloading == nil {
			return nil
		}
		loaded, err := q.reloading, q.unloaded
		q.mu.Unlock()
		if err != nil {
			return err
		}
		select {
		case <-loaded:
		case <-q.qs.life.Done():
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return context.Cause(q.qs.life)
}

// paused returns the journal's last error if it is less than one Upkeep interval old. Without this pause, a full store would cause constant
// reloads.
func (q *Queue) paused() error {
	if q.failure != nil && (q.reloading != nil || time.Since(q.failedAt) < q.qs.config.Upkeep) {
		return q.failure
	}
	return nil
}

// prepare must succeed before the state changes. For a new stream it writes the first entry.
func (q *Queue) prepare() error {
	err := q.paused()
	if err == nil && q.state.handles == nil {
		var secret group.Secret
		rand.Read(secret[:])
		q.write(entry(tagSecret, 0, secret[:]))
		q.holdAppends()
	}
	return err
}

// write applies an entry to the state and adds it to the journal. The caller must then call q.after.
func (q *Queue) write(e []byte) {
	q.state.apply(e)
	q.add(e)
}

// add journals an entry that is already applied to the state.
func (q *Queue) add(e []byte) {
	if e[0] != tagFloor {
		q.written++
	}
	if q.journal.Add(e); q.journal.Due() {
		q.journal.Replace(q.state.entries())
	}
}

// settle journals a group's changes and updates the cycle counts.
func (q *Queue) settle(g *group.Group) {
	q.state.count(g)
	q.qs.expired.Add(g.TakeExpired())
	if changes := g.Changes(); changes != nil {
		q.add(entry(tagGroup, g.Config().GroupID, changes))
	}
	q.limitRuns()
}

// after runs f without the lock, once all earlier writes are durable or the journal has failed.
func (q *Queue) after(f func(error)) {
	journal := q.journal
	journal.After(func(err error) {
		if err != nil {
			q.fail(journal, err)
		}
		f(err)
	})
}

// fail starts a reload of the state, which contains changes that the journal could not store.
func (q *Queue) fail(journal *store.Journal, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if journal != q.journal || q.reloading != nil {
		return
	}
	q.failure, q.failedAt, q.reloading = err, time.Now(), make(chan struct{})
	q.qs.spawn(func() {
		q.qs.warn("cannot store the state of a stream; it takes no changes for now", q.id, err)
		for err := q.load(); err != nil; err = q.load() {
			if q.qs.warn("cannot load a stream", q.id, err); retry.Sleep(q.qs.life, q.qs.config.Upkeep) != nil {
				return
			}
		}
	})
}

// decide runs f under the lock and passes its result to done once the state that f saw is durable. If the journal fails and f wrote
// nothing, f runs again on the reloaded state.
func (q *Queue) decide(ctx context.Context, f func() (cbqs.ResponseBody, error), done func(cbqs.ResponseBody, error)) {
	if err := q.enter(ctx); err != nil {
		done(nil, err)
		return
	}
	defer q.mu.Unlock()
	before := q.written
	response, refusal := f()
	wrote := q.written != before
	if refusal != nil && showsFloor(refusal) {
		q.writeFloor()
	}
	q.after(func(err error) {
		switch {
		case err == nil:
			done(response, refusal)
		case wrote:
			done(nil, err)
		default:
			go q.decide(ctx, f, done)
		}
	})
}

// await is the blocking form of decide.
func (q *Queue) await(ctx context.Context, f func() error) error {
	result := make(chan error, 1)
	q.decide(ctx, func() (cbqs.ResponseBody, error) { return nil, f() }, func(_ cbqs.ResponseBody, err error) { result <- err })
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
