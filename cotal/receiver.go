package cotal

import (
	"context"
	"crypto/sha256"
	"iter"
	"sync"
	"sync/atomic"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/backlog"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/wake"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	maxLive, maxLiveBytes = 1024, 8 << 20 // bounds on live messages buffered for the reader
	maxSeen               = 16_384        // between maxSeen and twice as many message ids are remembered
	maxNotices            = 64
)

// receiver merges live subscriptions, history replays and durables into one sequence that has each message once (§7).
type receiver struct {
	conn    *Conn
	pumps   sync.Once
	running sync.WaitGroup

	live      chan liveMessage
	liveBytes atomic.Int64
	dropped   atomic.Int64     // since the reader was last told
	reported  atomic.Int64     // before that
	durable   chan durableItem // unbuffered: a slow reader leaves the messages in the broker
	demand    chan struct{}    // ready only while a reader waits
	notices   chan error
	wake      chan struct{}        // signals a new backfill, or that the task is answered
	later     chan answer          // verdicts to send in the background
	task      atomic.Pointer[seen] // with [OneTask], the task that the reader has not answered
	asking    atomic.Int64         // the requests of [Conn.Task] that may still wait for a task

	mu           sync.Mutex
	backfills    []*backfill
	recent, past map[[16]byte]*seen
}

type liveMessage struct {
	*nats.Msg
	of *Membership
}

type durableItem struct {
	ep.Stored
	of string
}

// seen is the state of a message that has been yielded. The receiver's mutex guards it.
type seen struct {
	answer      string // the reader's ack or nak
	of, receipt string // identify the durable copy, once it has arrived
}

func newReceiver(c *Conn) *receiver {
	return &receiver{conn: c, live: make(chan liveMessage, maxLive), durable: make(chan durableItem), demand: make(chan struct{}),
		notices: make(chan error, maxNotices), wake: make(chan struct{}, 1), later: make(chan answer, store.MaxBatch), recent: map[[16]byte]*seen{}}
}

// Messages yields the messages of joined channels, direct messages, and the tasks of the principal's role. It drops duplicates by their id,
// unless that is empty. It also yields the durable copies of channels that the principal joined on an earlier connection and has not left.
//
// The loop may continue after an error, which reports dropped live messages ([ep.ResourceExhausted]), an unreadable durable,
// [ErrDiscarded] or [ErrNoBackstop]. The sequence ends with ctx or with the connection, and the last error says which. Concurrent loops each get a share of
// the messages.
func (c *Conn) Messages(ctx context.Context) iter.Seq2[*Message, error] {
	return func(yield func(*Message, error) bool) {
		r := c.messaging().receiver
		r.pumps.Do(r.start)
		for ctx.Err() == nil && c.Err() == nil {
			if m, err := r.next(ctx); (m != nil || err != nil) && !yield(m, err) {
				return
			}
		}
		if err := c.Err(); err != nil {
			yield(nil, err)
		} else {
			yield(nil, ctx.Err())
		}
	}
}

// Dropped returns how many live messages [Conn.Messages] has reported as dropped so far.
func (c *Conn) Dropped() int64 { return c.messaging().receiver.reported.Load() }

// next returns the next message or error. Both results may be nil.
func (r *receiver) next(ctx context.Context) (*Message, error) {
	if n := r.dropped.Swap(0); n > 0 {
		r.reported.Add(n)
		return nil, ep.Errorf(ep.ResourceExhausted, ep.Executed, "the reader is too slow: %d live messages were dropped; durable ones still arrive", n)
	}
	select {
	case err := <-r.notices:
		return nil, err
	default:
	}
	if m, busy, err := r.backfill(ctx); busy {
		return m, err
	}
	demand := r.demand
	if r.task.Load() != nil {
		demand = nil
	}
	select {
	case <-ctx.Done():
	case <-r.conn.Done():
	case <-r.wake:
	case demand <- struct{}{}:
	case err := <-r.notices:
		return nil, err
	case item := <-r.durable:
		return r.admit(item), nil
	case msg := <-r.live:
		if r.liveBytes.Add(-int64(len(msg.Data))); msg.of.life.Err() == nil {
			return r.admit(durableItem{Stored: ep.Stored{Subject: msg.Subject, Data: msg.Data}}), nil
		}
	}
	return nil, nil
}

// hear buffers a live message. It never blocks the connection.
func (r *receiver) hear(m liveMessage) {
	m.Header = nil // only the payload is counted
	if size := int64(len(m.Data)); r.liveBytes.Add(size) <= maxLiveBytes+size {
		select {
		case r.live <- m:
			return
		default:
		}
	}
	r.liveBytes.Add(-int64(len(m.Data)))
	r.dropped.Add(1)
}

func (r *receiver) notify(err error) {
	select {
	case r.notices <- err:
	default: // the reader has not yet seen the earlier errors
	}
}

// admit returns the message, or nil for junk and duplicates. The durable copy is acknowledged or rejected as the reader decided, whether
// the copy or the live message arrives first (§4).
func (r *receiver) admit(item durableItem) *Message {
	m, err := r.conn.open(item.Stored)
	if err != nil {
		r.answerLater(answer{item.of, item.Receipt, store.Term})
		r.notify(err)
		return nil
	}
	id := item.Subject + " " + m.ID // include the subject, so that a sender cannot suppress another's message by reusing its id
	if m.ID == "" {                 // as in the reference implementation it has no duplicates, but its stored copy can be delivered again
		id = " " + backlog.Entry(item.Receipt)
	}
	sum := sha256.Sum256([]byte(id))
	r.mu.Lock()
	state, known := new(seen), false
	if m.ID != "" || item.Receipt != "" {
		state, known = r.lookUp([16]byte(sum[:]))
	}
	again := state.answer == store.Nak && item.Receipt != "" ||
		state.answer == "" && item.Receipt != "" && backlog.Entry(item.Receipt) == backlog.Entry(state.receipt)
	acked := state.answer == store.Ack
	if again {
		state.answer = ""
	}
	if item.Receipt != "" && !acked {
		state.of, state.receipt = item.of, item.Receipt
	}
	r.mu.Unlock()
	if acked {
		r.answerLater(answer{item.of, item.Receipt, store.Ack})
	}
	if known && !again {
		return nil
	}
	if m.receiver, m.state = r, state; r.conn.oneTask && item.of == ep.OfTasks {
		r.task.Store(state)
	}
	return m
}

func (r *receiver) lookUp(id [16]byte) (state *seen, known bool) {
	if state = r.recent[id]; state != nil {
		return state, true
	} else if state, known = r.past[id]; !known {
		state = new(seen)
	}
	if len(r.recent) >= maxSeen {
		r.past, r.recent = r.recent, map[[16]byte]*seen{}
	}
	r.recent[id] = state
	return state, known
}

// answer records the reader's ack or nak, and sends it if the durable copy has arrived. It can be called again after a failure.
func (r *receiver) answer(state *seen, verdict string) error {
	r.mu.Lock()
	a := answer{state.of, state.receipt, verdict}
	if state.answer == store.Ack && verdict != store.Ack {
		r.mu.Unlock()
		return declined(ep.FailedPrecondition, "the message is already acknowledged")
	}
	state.answer = verdict
	r.mu.Unlock()
	err := r.send(r.conn.life, a)
	if r.task.CompareAndSwap(state, nil) {
		wake.Up(r.wake)
	}
	return err
}
