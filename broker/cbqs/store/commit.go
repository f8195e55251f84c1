package store

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
)

const (
	maxCommitMessages = 1000    // the server's limit for one atomic batch
	maxCommitBytes    = 8 << 20 // a commit of this size accepts no more writes
	commitHeader      = "Cbqs-Commit"
	maxSingly         = 4 // a commit of up to so many messages is sent one by one: the server makes a store of its own for each atomic batch
	maxRefusals       = 3 // a commit fails after this many refusals; a leader change causes one
)

// diskHint is logged with a refused commit. A server with a full disk reports only an incomplete batch, and a server that starts on a full
// disk keeps the space that was free then as its limit.
const diskHint = "see the NATS server's log; if its disk is or was full, free space and then restart that server"

// write is a set of messages that are stored in a row. If only its first ones are stored, the store ends, and the next writer finds them as
// after a power cut.
type write struct {
	messages []message
	records  bool   // it needs a complete reserve; other writes may use the reserve up
	first    uint64 // JetStream sequence of the first message
	done     chan error
}

// write stores messages and returns the JetStream sequence of the first. It blocks while the server is unreachable.
func (s *Store) write(messages ...message) (uint64, error) {
	return s.submit(&write{messages: messages})
}

func (s *Store) submit(w *write) (uint64, error) {
	w.done = make(chan error, 1)
	select {
	case s.writes <- w:
		err := <-w.done
		return w.first, err
	case <-s.Done():
		return 0, s.Err()
	}
}

// commitAll commits writes until the store ends. Writes that arrive during one commit are batched into the next.
func (s *Store) commitAll() {
	var next *write
	for {
		if next == nil {
			select {
			case next = <-s.writes:
			case <-s.Done():
				return
			}
		}
		var writes []*write
		alone := s.unwritable.Load() != nil // a server that gets full in the middle of a batch stores a part of it
		for count, bytes := 0, 0; next != nil && (writes == nil || !alone && count+len(next.messages) <= maxCommitMessages && bytes < maxCommitBytes); {
			writes, count, bytes = append(writes, next), count+len(next.messages), bytes+sizeOf(next.messages)
			select {
			case next = <-s.writes:
			default:
				next = nil
			}
		}
		s.answer(writes)
	}
}

// answer commits writes together, and tells each its result.
func (s *Store) answer(writes []*write) {
	var err error
	if slices.ContainsFunc(writes, func(w *write) bool { return w.records }) {
		err = s.fillReserve(writes)
	}
	if err == nil {
		err = s.commitWrites(writes...)
	}
	for _, w := range writes {
		own := err
		switch {
		case w.records && err == nil:
			s.reserve.logBytes = min(s.reserve.logBytes+sizeOf(w.messages), reserveShare*maxReserve)
			s.unwritable.Store(nil)
		case !w.records && errors.Is(err, ErrFull):
			own = s.commitOnReserve(w)
		}
		if own == nil {
			s.stateRefused.Store(nil)
		} else if !w.records {
			s.stateRefused.Store(&own)
		}
		w.done <- own
	}
}

// commitWrites stores writes in one commit.
func (s *Store) commitWrites(writes ...*write) error {
	var messages []message
	for _, w := range writes {
		w.first, messages = s.last+uint64(len(messages))+1, append(messages, w.messages...)
	}
	s.committing.Store(new(time.Now()))
	err := s.commit(messages)
	s.committing.Store(nil)
	switch {
	case err == nil:
		s.last += uint64(len(messages))
		s.counts.commits.Add(1)
		s.counts.bytes.Add(int64(sizeOf(messages)))
	case errors.Is(err, ErrFenced):
		s.end(err)
	case s.Err() == nil:
		s.unwritable.Store(&err)
		if n := s.counts.failures.Add(1); n&(n-1) == 0 {
			s.log.Error("the server refuses a commit", "error", err, "refusals", n, "hint", diskHint)
		}
	}
	return err
}

// commit stores messages, with retries. Every attempt at a message expects the same last sequence, so at most one succeeds.
func (s *Store) commit(messages []message) error {
	id, refusals, stored := rand.Text(), 0, 0
	for s.Err() == nil {
		next := messages[stored:]
		if len(messages) <= maxSingly {
			next = next[:1]
		}
		err := s.send(next, s.last+uint64(stored), id)
		if err == nil {
			stored += len(next)
		} else if found, failure := s.countStored(stored, len(next), id); failure != nil {
			return failure
		} else if found > stored {
			stored, err = found, nil
		}
		if stored == len(messages) {
			return nil
		} else if err == nil {
			continue
		}
		var refusal error
		switch code := jsapi.CodeOf(err); {
		case code == 0, code == jsapi.CodeWrongSequence:
		case jsapi.NoRoom(code), code == jsapi.CodeStoreFailed:
			refusal = fmt.Errorf("%w: %w", ErrFull, err)
		default:
			if jsapi.Transient(err) {
				break
			}
			if refusals++; refusals == maxRefusals {
				refusal = err
			}
		}
		if refusal != nil && stored > 0 {
			return errPartial
		} else if refusal != nil {
			return refusal
		}
		_ = retry.Sleep(s.life, retryEvery)
	}
	return s.Err()
}

var errPartial = fmt.Errorf("%w: the server has stored a part of a batch, as it does when it gets full", ErrFenced)

// countStored returns how many messages of a commit are stored, asking the leader until it answers. That is either known, or known and sent.
// If the stream ends elsewhere, it returns ErrFenced.
func (s *Store) countStored(known, sent int, id string) (int, error) {
	m, err := s.lastMessage(s.life)
	for ; err != nil; m, err = s.lastMessage(s.life) {
		if retry.Sleep(s.life, retryEvery) != nil {
			return 0, s.Err()
		}
	}
	switch before, ours := s.last+uint64(known), m.header.Get(commitHeader) == id; {
	case m.stored == before:
		return known, nil
	case m.stored == before+uint64(sent) && ours:
		return known + sent, nil
	case m.stored < before:
		return 0, fmt.Errorf("%w: it has lost acknowledged messages, and ends at %d instead of %d", ErrFenced, m.stored, before)
	case ours:
		return 0, errPartial
	}
	return 0, errReplaced
}

// send publishes the messages as one atomic batch that follows the sequence after, and waits for the server's answer to each.
func (s *Store) send(messages []message, after uint64, id string) error {
	if !s.conn.IsConnected() {
		return nats.ErrDisconnected
	}
	answers, err := s.listen(len(messages))
	if err != nil {
		return err
	}
	defer answers.Unsubscribe()
	batch, answered, unanswered := rand.Text(), 0, 0
	for i, m := range messages {
		header, last := nats.Header{commitHeader: {id}}, i == len(messages)-1
		if i == 0 {
			header.Set(jetstream.ExpectedLastSeqHeader, strconv.FormatUint(after, 10))
		}
		if len(messages) > 1 {
			header["Nats-Batch-Id"], header["Nats-Batch-Sequence"] = []string{batch}, []string{strconv.Itoa(i + 1)}
			if last {
				header.Set("Nats-Batch-Commit", "1")
			}
		}
		if err := s.conn.PublishMsg(&nats.Msg{Subject: m.subject, Reply: answers.Subject, Header: header, Data: m.body}); err != nil {
			return err
		}
		if unanswered += len(m.body); !last && unanswered < maxCommitBytes { // past maxCommitBytes, wait for answers: the server drops messages that overflow its queue
			continue
		}
		for unanswered = 0; answered <= i; answered++ {
			stored, err := s.nextAnswer(answers)
			if err != nil || stored == after+uint64(len(messages)) {
				return err
			}
		}
	}
	return errors.New("the server has not acknowledged the commit")
}

// nextAnswer returns the sequence in the server's next acknowledgement, or 0 if the message is only staged.
func (s *Store) nextAnswer(answers inbox) (stored uint64, err error) {
	ctx, cancel := context.WithTimeout(s.life, requestWait)
	defer cancel()
	m, err := answers.next(ctx)
	if err != nil || len(m.Data) == 0 {
		return 0, err
	}
	var ack jsapi.Ack
	if err := cmp.Or(jsapi.Refusal(m.Data), jsapi.Decode(m.Data, &ack)); err != nil {
		return 0, err
	}
	return ack.Seq, nil
}

func sizeOf(messages []message) (bytes int) {
	for _, m := range messages {
		bytes += len(m.body)
	}
	return bytes
}
