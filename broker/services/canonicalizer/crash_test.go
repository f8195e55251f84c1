//go:build integration

package canonicalizer_test

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/broker/services/admission"
	"github.com/cotalctl/cotalctl/broker/services/canonicalizer"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// writes lists, in order, the writes of one submission for each command.
var writes = map[string]string{
	"effect":    "dec ack",
	"action":    "goalidx bind dec ack",
	"on-effect": "oblig dec oblig ack",
	"on-job":    "oblig dec epw oblig ack",
}

func kindsOfWrites(subjects []string) string {
	var kinds []string
	for _, subject := range subjects {
		for _, kind := range []string{"oblig", "goalidx", "bind", "dec", "quar", "epw", "ack"} {
			if strings.Contains(strings.ToLower(subject)+".", "."+kind+".") {
				kinds = append(kinds, kind)
			}
		}
	}
	return strings.Join(kinds, " ")
}

// start runs a copy behind a breaker, and counts the decisions that it stores.
func (w world) start(decided *atomic.Int32) (b *cotaltest.Breaker, stop func()) {
	b = cotaltest.NewBreaker()
	env := w.space.Env(b.Option())
	env.Count = func(_, result string) {
		if result == ep.Accepted || result == ep.Rejected {
			decided.Add(1)
		}
	}
	return b, w.space.ServicesIn(env, canonicalizer.Start)
}

func tripped(t *testing.T, b *cotaltest.Breaker) {
	t.Helper()
	select {
	case <-b.Tripped():
	case <-time.After(time.Minute):
		t.Fatalf("the write has not come; so far: %v", b.Writes())
	}
}

func TestStoppedBeforeEachWrite(t *testing.T) {
	for _, servers := range []int{1, 3} {
		t.Run(fmt.Sprint(servers, " servers"), func(t *testing.T) {
			w := newWorld(t, servers, 1000)
			for command := range writes {
				t.Run(command, func(t *testing.T) { w.stopBeforeEachWrite(t, command) })
			}
		})
	}
}

func (w world) stopBeforeEachWrite(t *testing.T, command string) {
	var decided atomic.Int32
	b, stop := w.start(&decided)
	whole := w.Submission(w.alice, command, command+"-whole")
	w.want(t, whole, ep.Accepted)
	stop()
	if diff := cmp.Diff(writes[command], kindsOfWrites(b.Writes())); diff != "" {
		t.Fatal(diff)
	}
	for n := range len(strings.Fields(writes[command])) {
		for _, how := range []string{"killed", "frozen"} {
			s := w.Submission(w.alice, command, fmt.Sprintf("%s-%s-%d", command, how, n+1))
			decided.Store(0)
			seq := w.interrupt(t, s, n+1, how == "frozen", &decided)
			if diff := cmp.Diff(w.Stored(t, whole.Work()), w.Stored(t, s.Work())) + cmp.Diff(w.indexed(t, whole), w.indexed(t, s)); diff != "" {
				t.Errorf("%s: %s", s.ID, diff)
			}
			if got := w.Decision(t, s.Work()).SourceSeq; got != seq || decided.Load() != 1 {
				t.Errorf("%s: decided %d times, for the submission %d and not %d", s.ID, decided.Load(), got, seq)
			}
		}
	}
}

// interrupt stops a copy before its nth write and lets a successor finish. A frozen copy is thawed afterwards.
func (w world) interrupt(t *testing.T, s *submission, n int, freeze bool, decided *atomic.Int32) uint64 {
	b, stop := w.start(decided)
	if freeze {
		defer stop()
		b.FreezeBefore(n)
	} else {
		defer func() { go stop() }() // stop waits for the dead connections; the test's cleanup waits for stop
		b.KillBefore(n)
	}
	seq := s.Send(t)
	tripped(t, b)
	_, stopSuccessor := w.start(decided)
	w.AwaitAnswer(t, seq)
	if stopSuccessor(); freeze {
		b.Thaw()
		poison := w.Submission(w.alice, "effect", "none") // once the thawed copy has answered this, it has finished the earlier submission
		poison.Body = []byte{}
		w.AwaitAnswer(t, poison.Send(t))
	}
	return seq
}

// A submission that cannot be read is terminated only after its quarantine fact is stored.
func TestQuarantineComesFirst(t *testing.T) {
	w := newWorld(t, 1, 1)
	b, stop := w.start(new(atomic.Int32))
	s := w.Submission(w.alice, "effect", "poison")
	s.Body = []byte("poison")
	w.quarantined(t, s.Send(t))
	stop()
	if diff := cmp.Diff("quar ack", kindsOfWrites(slices.Compact(b.Writes()))); diff != "" {
		t.Error(diff)
	}
}

// TestReconciliation checks what a redelivered submission does to the pool.
func TestReconciliation(t *testing.T) {
	w, ctx := newWorld(t, 1, 10), t.Context()
	var decided atomic.Int32

	b, stop := w.start(&decided)
	done := w.Submission(w.alice, "job", "done")
	w.want(t, done, ep.Accepted)
	ok(t, admission.SettleItem(ctx, w.Commit, done.Work(), "main", nil, time.Now().Add(2*time.Hour)))
	lost := w.Submission(w.alice, "job", "lost")
	w.want(t, lost, ep.Accepted)
	item := cotaltest.Must(w.Items.Get(ctx, lost.Work().Item("main")))(t)
	owner := w.Owner()
	for taken := 0; taken < 2; taken++ {
		ok(t, cotaltest.Must(owner.Fetch(ctx, 1, time.Minute))(t)[0].Answer(ctx, store.Ack))
	}
	cotaltest.Await(t, "an empty pool", func() bool { return w.Stored(t, lost.Work())["item"]+w.Stored(t, done.Work())["item"] == "" })
	w.want(t, done, ep.Accepted)
	w.want(t, lost, ep.Accepted)
	if got := w.kinds(t, done); got != "dec lease oblig wrk" {
		t.Errorf("settled work has: %s", got)
	}
	if diff := cmp.Diff(string(item.Data), string(cotaltest.Must(w.Items.Get(ctx, item.Key))(t).Data)); diff != "" {
		t.Errorf("lost work: %s", diff)
	}
	cotaltest.Await(t, "the sweep", func() bool { return w.Rows(t, done.Work().ObligationKey("*"))[0].State == ep.Terminal })

	late := w.Submission(w.alice, "job", "late")
	b.KillBefore(3) // write 3 is the enqueue
	seq := late.Send(t)
	tripped(t, b)
	stop()
	env := w.space.Env()
	env.Now = func() time.Time { return time.Now().Add(2 * time.Hour) }
	w.space.ServicesIn(env, canonicalizer.Start)
	w.AwaitAnswer(t, seq)
	if got := w.Stored(t, late.Work()); got["item"] != "" || !strings.Contains(got["wrk"], `"disposition":"expired"`) || got["lease"] == "" {
		t.Errorf("expired work has: %v", got)
	}
}

// A copy is killed between the quarantine fact and its acknowledgement. The next one finds the fact, and terminates the submission.
func TestQuarantineIsTerminal(t *testing.T) {
	w := newWorld(t, 1, 1)
	b, stop := w.start(new(atomic.Int32))
	b.KillBefore(2)
	s := w.Submission(w.alice, "effect", "poison")
	s.Body = []byte("poison")
	seq := s.Send(t)
	tripped(t, b)
	go stop() // stop waits for the dead connections; the test's cleanup waits for stop
	var sent cotaltest.Transcript
	w.space.ServicesIn(w.space.Env(sent.Option()), canonicalizer.Start)
	w.quarantined(t, seq)
	if got := sent.Take(); !strings.Contains(got, "\r\n+TERM") || strings.Contains(got, "\r\n+ACK") {
		t.Error("the acknowledgement is not +TERM")
	}
}
