package store

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// The reserve is filler in the log that keeps room for the streams' state. Records are stored only while it is complete. When the server is
// full, the writer purges it, so that groups can still lease and acknowledge, and owners can lower their retention.
const (
	fillerBytes  = 64 << 10
	maxReserve   = 4 << 20
	reserveShare = 8 // the reserve grows to this fraction of the log, so that a small store is not filled by it
)

// reserve is used only by the committing goroutine.
type reserve struct {
	fillers  int // in the log now
	logBytes int // the size of the log at the takeover, and of the records since

	refusal   error // of the last filler
	refusedAt time.Time
}

// fillerSubject has two tokens after "state", so it is no stream's journal.
func (s *Store) fillerSubject() string { return s.prefix + "state.reserve.filler" }

func (s *Store) readReserve(ctx context.Context) error {
	info, err := s.info(ctx, jetstream.WithSubjectFilter(s.fillerSubject()))
	if err != nil {
		return err
	}
	r := &s.reserve
	r.fillers = int(info.State.Subjects[s.fillerSubject()])
	r.logBytes = int(min(info.State.Bytes, reserveShare*maxReserve))
	return nil
}

// fillReserve completes the reserve before records are stored. A server accepts a message as long as it is below its limit, so the reserve
// also covers the largest message.
func (s *Store) fillReserve(writes []*write) error {
	r, largest := &s.reserve, 0
	for _, w := range writes {
		largest = max(largest, len(slices.MaxFunc(w.messages, func(a, b message) int { return cmp.Compare(len(a.body), len(b.body)) }).body))
	}
	for r.fillers < min(maxReserve, r.logBytes/reserveShare+largest)/fillerBytes {
		if r.refusal != nil && time.Since(r.refusedAt) < watchEvery { // do not take back at once what a draining group has just freed
			return r.refusal
		}
		filler := &write{messages: []message{{subject: s.fillerSubject(), body: make([]byte, fillerBytes)}}}
		filler.messages[0].body[0] = version
		if r.refusal, r.refusedAt = s.commitWrites(filler), time.Now(); r.refusal != nil {
			return r.refusal
		}
		r.fillers++
	}
	return nil
}

// commitOnReserve stores state on a full server.
func (s *Store) commitOnReserve(w *write) error {
	err := s.commitWrites(w)
	if !errors.Is(err, ErrFull) || s.reserve.fillers == 0 || s.purge(s.life, s.fillerSubject(), s.last+1) != nil {
		return err
	}
	s.reserve.fillers, s.reserve.refusal, s.reserve.refusedAt = 0, err, time.Now()
	return s.commitWrites(w)
}
