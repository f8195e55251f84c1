package cotalcmd

import (
	"context"
	"crypto/sha256"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// maxHeld bounds both the messages that wait for the program's answer, and those that are remembered as handled.
const maxHeld = 4096

// messageID includes the sender and the channel, so that a sender cannot suppress another's message by reusing its id.
type messageID [sha256.Size]byte

// idOf goes by the content if the id is empty. That recognizes a redelivery, but such a message never counts as handled.
func idOf(m *cotal.Message) messageID {
	id := m.ID
	if id == "" {
		id = app.JSONLine(messageJSON(m))
	}
	return sha256.Sum256([]byte(m.From.ID + " " + string(m.Kind) + " " + m.Channel + " " + id))
}

// handledMessages are the latest messages that the agent is done with. A connection drops duplicates itself, but the next one starts afresh.
type handledMessages struct {
	mu           sync.Mutex
	recent, past map[messageID]bool
}

func (h *handledMessages) add(id messageID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.recent == nil || len(h.recent) >= maxHeld {
		h.past, h.recent = h.recent, map[messageID]bool{}
	}
	h.recent[id] = true
}

func (h *handledMessages) has(m *cotal.Message) bool {
	id := idOf(m)
	h.mu.Lock()
	defer h.mu.Unlock()
	return m.ID != "" && (h.recent[id] || h.past[id])
}

// heldMessage waits for the program's ack or nak.
type heldMessage struct {
	*cotal.Message
	id   messageID
	conn *cotal.Conn // the connection that it came on
	// Set when the program acks or naks. The message stays held until the broker has that answer, so the program can retry it.
	acked, givenBack bool
}

// keepMessage returns what an answer to m needs, without the content.
func keepMessage(m *cotal.Message, conn *cotal.Conn) heldMessage {
	kept := *m
	kept.CotalMessage = wire.CotalMessage{}
	return heldMessage{Message: &kept, id: idOf(m), conn: conn}
}

// hold remembers a message until the program acks or naks it. Beyond maxHeld the oldest is dropped, and redelivered if it is durable.
func (r *agentRun) hold(m *cotal.Message, ref uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	held := keepMessage(m, r.conn)
	r.held[ref] = held
	r.refs[held.id] = append(r.refs[held.id], ref)
	r.forget(ref - maxHeld)
}

// forget removes a ref from both held and refs. The caller holds mu.
func (r *agentRun) forget(ref uint64) {
	m, ok := r.held[ref]
	if !ok {
		return
	}
	delete(r.held, ref)
	r.refs[m.id] = slices.DeleteFunc(r.refs[m.id], func(other uint64) bool { return other == ref })
	if len(r.refs[m.id]) == 0 {
		delete(r.refs, m.id)
	}
}

// keepEvery is how often the broker is told that a task is still in progress. It gives the task to another holder after a minute, and
// that must have room for an outage and for one interval on each side of it.
const keepEvery = (time.Minute - longestOutage) / 3

// keepTasks keeps the tasks that the program has not answered yet.
func (r *agentRun) keepTasks(ctx context.Context, conn *cotal.Conn) {
	for retry.Sleep(ctx, keepEvery) == nil {
		r.mu.Lock()
		held := slices.Collect(maps.Values(r.held))
		r.mu.Unlock()
		for _, m := range held {
			if m.Kind == wire.DeliveryAnycast && m.conn == conn {
				_ = m.Keep() // if that fails, the task may come twice
			}
		}
	}
}

// awaitReader waits until a printed task has left the pipe. Otherwise a reader that dies would take all the tasks in the pipe with it.
func (r *agentRun) awaitReader(ctx context.Context, task *cotal.Message) error {
	pipe := app.PipeOf(r.app.Stdout)
	if pipe == nil {
		return nil
	}
	kept := time.Now()
	for pause := retry.NewBackoff(100*time.Microsecond, 50*time.Millisecond); ; _ = pause.Sleep(ctx) {
		switch unread, gone := pipe(); {
		case unread == 0:
			return nil
		case gone:
			return errors.New("the reader has closed the pipe; the task that it had not read goes back to its role")
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case time.Since(kept) > keepEvery:
			kept = time.Now()
			_ = task.Keep() // if that fails, the task may come twice
		}
	}
}

// delivery says what the agent does with an incoming message.
type delivery int

const (
	toPrint   delivery = iota // new, or redelivered after a nak
	stillHeld                 // printed before; the program's ack or nak will go to this delivery
	finished                  // acked before; ack it again, because the broker has not got that
)

// recognize tells a new message from a redelivery. The broker redelivers after a minute, on a new connection, and after each read that
// failed. It holds mu throughout, because the program may ack or nak the earlier delivery at the same moment.
func (r *agentRun) recognize(m *cotal.Message) delivery {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.handled.has(m) {
		return finished
	} else if len(r.held) == 0 {
		return toPrint
	}
	for _, ref := range slices.Clone(r.refs[idOf(m)]) {
		held := r.held[ref]
		mayBeAnother := m.ID == "" && held.conn == r.conn // two messages without an id can have the same content
		switch {
		case mayBeAnother:
		case held.acked:
			return finished
		case held.givenBack:
			r.forget(ref)
		default:
			r.held[ref] = keepMessage(m, r.conn)
			return stillHeld
		}
	}
	return toPrint
}

// noteAnswer records the program's ack or nak. Call it before sending that to the broker: a redelivery can arrive before the send returns.
func (r *agentRun) noteAnswer(ref uint64, ack bool) (m heldMessage, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if m, ok = r.held[ref]; !ok {
		return m, false
	}
	if ack {
		m.acked = true
		r.handled.add(m.id)
	} else {
		m.givenBack = true
	}
	r.held[ref] = m
	return m, true
}

// answerHeld acks or naks a message. One from an earlier connection needs no answer, because the broker delivers it again.
func (r *agentRun) answerHeld(ref uint64, ack bool) (err error) {
	m, ok := r.noteAnswer(ref, ack)
	switch {
	case !ok:
		return ep.Refuse(ep.NotFound, "no message with the ref %d waits for an answer: is --manual-ack given?", ref)
	case m.acked && !ack:
		return ep.Refuse(ep.FailedPrecondition, "the message is already acknowledged")
	case m.conn != r.conn:
	case ack:
		err = m.Ack()
	default:
		err = m.Nak()
	}
	if err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.forget(ref)
	return nil
}
