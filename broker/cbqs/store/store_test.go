package store

import (
	"bytes"
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

func (r *rig) journal(s *Store) (*Journal, [][]byte) {
	j, entries, err := s.Journal(r.Context(), r.snapshot.Stream.StreamID)
	return must.Get(j, err), entries
}

func TestStandbyWaitsForTheWriter(t *testing.T) {
	r := newRig(t)
	first, standing, second := r.acquire(), make(chan struct{}), make(chan *Store, 1)
	go func() {
		second <- must.Get(Acquire(t.Context(), Config{Conn: r.conn, Space: "main", Takeover: 5e8, Standby: func() { close(standing) }}))
	}()
	<-standing
	if err := add(r.log(first, 0), Record{}); err != nil || len(second) > 0 {
		t.Fatalf("the writer was replaced: %v", err)
	}
	first.Close()
	s := <-second
	defer s.Close()
	if l := r.log(s, 0); add(l, Record{}) != nil || r.verify(l).Records != 2 {
		t.Error("the standby does not continue the log")
	}
}

func TestReplacedWriterWritesNothing(t *testing.T) {
	for name, try := range map[string]func(*Log, *Journal) error{
		"a record": func(l *Log, _ *Journal) error { return add(l, Record{}) },
		"an entry": func(_ *Log, j *Journal) error { j.Add(nil); return flush(j) },
		"a purge": func(l *Log, _ *Journal) error {
			return l.Purge(l.store.life, must.Get(l.Trim(l.store.life, cbqs.StreamSettings{})))
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			s := r.acquire()
			l := r.log(s, 0)
			j, _ := r.journal(s)
			natstest.OK(t, errors.Join(add(l, Record{}), try(l, j), add(l, Record{})))
			must.Get(l.Trim(t.Context(), cbqs.StreamSettings{}))
			must.Get(r.js.Publish(t.Context(), "cbqs.main.writer", []byte{version}))
			before := r.state()
			if err := try(l, j); !errors.Is(err, ErrFenced) || !cmp.Equal(before, r.state()) {
				t.Errorf("got %v; %s", err, cmp.Diff(before, r.state()))
			}
			<-s.Done()
		})
	}
}

// TestCommitSentTwice resends a commit, as happens when its acknowledgement is lost.
func TestCommitSentTwice(t *testing.T) {
	r := newRig(t)
	old := r.acquire()
	old.Close()
	s := &Store{conn: old.conn, log: old.log, name: old.name, prefix: old.prefix, last: old.last, life: t.Context(), reads: old.reads}
	messages := []message{{subject: "cbqs.main.state.a"}, {subject: "cbqs.main.state.b"}}
	if first, again := s.send(messages, s.last, "mine"), s.send(messages, s.last, "mine"); first != nil || again == nil || r.state().LastSeq != 3 {
		t.Errorf("got %v, then %v, and %d messages", first, again, r.state().LastSeq)
	}
	if _, err := s.countStored(0, 2, "another"); must.Get(s.countStored(0, 2, "mine")) != 2 || !errors.Is(err, ErrFenced) {
		t.Errorf("a commit is not told from another writer's: %v", err)
	}
}

// TestCommitGoesOnAfterALostAnswer repeats a commit of which one message is stored, or which another writer has interrupted.
func TestCommitGoesOnAfterALostAnswer(t *testing.T) {
	r := newRig(t)
	old := r.acquire()
	old.Close()
	s := &Store{conn: old.conn, log: old.log, name: old.name, prefix: old.prefix, last: old.last, life: t.Context(), reads: old.reads}
	one := []message{{subject: "cbqs.main.state.a"}}
	must.OK(s.send(one, s.last, "mine"))
	if got := must.Get(s.countStored(0, 1, "mine")); got != 1 {
		t.Errorf("got %d stored messages after the first, want 1", got)
	}
	if got := must.Get(s.countStored(1, 1, "mine")); got != 1 {
		t.Errorf("got %d stored messages without the second, want 1", got)
	}
	must.OK(s.send(one, s.last+1, "another"))
	if _, err := s.countStored(1, 1, "mine"); !errors.Is(err, ErrFenced) || s.send(one, s.last+1, "mine") == nil {
		t.Errorf("the rest of a commit is not fenced: %v", err)
	}
}

func TestJournal(t *testing.T) {
	r := newRig(t)
	s := r.acquire()
	j, _ := r.journal(s)
	want := func(what string, entries ...[]byte) {
		t.Helper()
		err := flush(j)
		if _, got := r.journal(s); err != nil || !cmp.Equal(entries, got, cmp.Comparer(bytes.Equal)) {
			t.Fatalf("%s: %v; got %d entries, want %d, or other ones", what, err, len(got), len(entries))
		}
	}
	a, b, large := []byte("a"), []byte("b"), bytes.Repeat([]byte("c"), 600<<10)
	want("a new one")
	j.Add(a)
	j.Add(b)
	want("added", a, b)
	due := j.Due()
	if j.Add(large); due || !j.Due() {
		t.Error("Due does not follow the size")
	}
	j.Replace([][]byte{large, large, b})
	j.Add(a)
	want("replaced", large, large, b, a)
	if diff := cmp.Diff([]cbqs.ID{r.snapshot.Stream.StreamID}, must.Get(s.Streams(t.Context()))); diff != "" {
		t.Error(diff)
	}
	must.Get(s.write(message{subject: j.subject, body: appendItem([]byte{version, replaces | firstPart}, a)}))
	j.Add(b)
	want("after a part of a Replace", large, large, b, a, b)
	j.Replace([][]byte{a})
	want("replaced again", a)
	natstest.Await(t, func() string { return cmp.Diff(uint64(2), r.state().Msgs) })

	must.Get(s.write(message{subject: j.subject, body: []byte{1, 0}}))
	if _, _, err := s.Journal(t.Context(), r.snapshot.Stream.StreamID); !errors.Is(err, ErrDamaged) {
		t.Errorf("a message of version 1: %v", err)
	}
}

func TestFullStore(t *testing.T) {
	r := newRig(t)
	s := r.acquire()
	l, record := r.log(s, 0), Record{Payload: make([]byte, 10_000)}
	j, _ := r.journal(s)
	natstest.OK(t, add(l, record, record))
	r.limit(int64(r.state().Bytes))
	j.Add([]byte("lost"))
	for what, err := range map[string]error{"append": add(l, record), "journal": flush(j), "ready": s.Ready()} {
		if !errors.Is(err, ErrFull) {
			t.Errorf("%s: got %v", what, err)
		}
	}
	s.Close()

	s = r.acquire()
	l = r.log(s, 0)
	if got := r.verify(l); got.Records != 2 {
		t.Errorf("a full store gives %d records", got.Records)
	}
	natstest.OK(t, l.Purge(t.Context(), must.Get(l.Trim(t.Context(), cbqs.StreamSettings{}))))
	if err := errors.Join(add(l, record), s.Ready()); err != nil {
		t.Errorf("with room again: %v", err)
	}
}

// TestFillerAtTheEndIsPurged fills a store with one filler as its last message, which neither this writer nor the next may stumble over.
func TestFillerAtTheEndIsPurged(t *testing.T) {
	r := newRig(t)
	old := r.acquire()
	old.Close()
	s := &Store{conn: old.conn, log: old.log, name: old.name, prefix: old.prefix, last: old.last, life: t.Context(), reads: old.reads}
	must.OK(s.commitWrites(&write{messages: []message{{subject: s.fillerSubject(), body: make([]byte, fillerBytes)}}}))
	s.reserve.fillers = 1
	r.limit(int64(r.state().Bytes) + 300)
	state := &write{messages: []message{{subject: "cbqs.main.state.a", body: make([]byte, 2*fillerBytes)}}}
	if err := s.commitOnReserve(state); !errors.Is(err, ErrFull) || r.fillers() != 0 {
		t.Fatalf("a write that is larger than the reserve: got %v, and %d fillers", err, r.fillers())
	}
	j, _, err := r.acquire().Journal(t.Context(), cbqs.ID{1})
	must.OK(err)
	j.Add(make([]byte, 8000))
	if err := flush(j); err != nil {
		t.Errorf("the next writer cannot use the room: %v", err)
	}
}
