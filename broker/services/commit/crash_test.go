//go:build integration

package commit_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services"
	"github.com/cotalctl/cotalctl/broker/services/canonicalizer"
	"github.com/cotalctl/cotalctl/broker/services/commit"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/broker/services/reads"
	"github.com/cotalctl/cotalctl/broker/services/records"
	"github.com/cotalctl/cotalctl/broker/services/timers"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

var writers = []services.Service{commit.Start, records.Start, timers.Start}

// scenarios go from a submission to its result. Together they make every write of the three services.
var scenarios = map[string]func(w *world) (*cotal.Submission, error){
	"effect": func(w *world) (*cotal.Submission, error) { return w.e.Submit(w.ctx, "note", 1) },
	"pool":   func(w *world) (*cotal.Submission, error) { return w.e.Submit(w.ctx, "job", 1) },
	"goal":   func(w *world) (*cotal.Submission, error) { return w.e.Submit(w.ctx, "coach", 1, targetOf(w)) },
	"expiry": func(w *world) (*cotal.Submission, error) { return w.e.Submit(w.ctx, "build", 100) },
	"resume": func(w *world) (*cotal.Submission, error) {
		return atCheckpoint(w, func(_ *cotal.Submission, token string) (string, any) {
			return ep.Resume, ep.ResumeArgs{Token: token, AnswerID: "yes"}
		})
	},
	"cancel": func(w *world) (*cotal.Submission, error) {
		return atCheckpoint(w, func(s *cotal.Submission, _ string) (string, any) {
			return ep.CancelGoal, ep.CancelArgs{GoalID: s.GoalID, Mode: ep.Terminate}
		})
	},
}

// atCheckpoint waits until the goal is at its checkpoint, and then repeats call with the same id until it gets an answer.
func atCheckpoint(w *world, call func(*cotal.Submission, string) (string, any)) (*cotal.Submission, error) {
	goal, err := w.e.Submit(w.ctx, "build", long)
	if err != nil {
		return nil, err
	}
	token, err := goal.Waiting(w.ctx)
	command, args := call(goal, token)
	for again := err == nil; again; {
		ctx, cancel := context.WithTimeout(w.ctx, 3*time.Second)
		err = w.e.Call(ctx, command, args, nil, cotal.ID("call"), cotal.Repeat())
		cancel()
		again = w.ctx.Err() == nil && slices.Contains([]ep.Code{ep.Unavailable, ep.DeadlineExceeded}, ep.CodeOf(err))
	}
	return goal, err
}

// volatile matches the fields that differ between two runs of a scenario.
var volatile = regexp.MustCompile(`^(ts|id|goalId|fingerprint|sourceSeq|run|until|deadline|token|timerId|settledAt|observedSpecRevision|` +
	`delivery|leaseDeadline|attempt|fencingToken)$`)

func steady(value any) any {
	if object, ok := value.(map[string]any); ok {
		for name, member := range object {
			if object[name] = steady(member); volatile.MatchString(name) {
				delete(object, name)
			}
		}
	}
	return value
}

// trial runs one scenario repeatedly in its own space.
type trial struct {
	*world
	scenario       func(*world) (*cotal.Submission, error)
	facts, records store.Store
	waiting        func() int
	marks          [2]uint64 // the last sequences of both stores before this run
	effects        atomic.Int32
}

func newTrial(t *testing.T, servers int, scenario string) *trial {
	s := cotaltest.New(t, cotaltest.Options{Servers: servers})
	s.Services(reads.Start, canonicalizer.Start)
	tr := &trial{world: newWorld(t, s), scenario: scenarios[scenario]}
	tr.facts, tr.records = tr.stores()
	tr.waiting = tr.pending()
	return tr
}

func (tr *trial) handlers() handlers {
	count := func(h cotal.Handler) cotal.Handler {
		return func(ctx context.Context, r *cotal.Request) (any, error) { tr.effects.Add(1); return h(ctx, r) }
	}
	return handlers{"build": count(pause), "coach": count(double), "note": count(double), "job": count(double)}
}

// play runs the scenario, and calls replace if the breaker trips meanwhile. It reports whether the breaker tripped.
func (tr *trial) play(b *cotaltest.Breaker, replace func()) (tripped bool) {
	ctx := tr.renew()
	tr.effects.Store(0)
	for i, from := range []store.Store{tr.facts, tr.records} {
		last, err := from.Get(ctx, ">")
		if tr.marks[i] = last.Seq; !removedIndex(last, err) {
			cotaltest.OK(tr.t, err)
		}
	}
	done := make(chan error, 1)
	go func() {
		s, err := tr.scenario(tr.world)
		if err == nil {
			_, err = s.Wait(ctx)
		}
		done <- err
	}()
	for trip, ended := b.Tripped(), false; !ended || tr.waiting() > 0; {
		select {
		case <-trip:
			replace()
			trip, tripped = nil, true
		case err := <-done:
			if ended = true; err != nil {
				tr.t.Fatalf("after the writes %q: %v", b.Writes(), err)
			}
		case <-time.After(10 * time.Millisecond):
		}
	}
	return tripped
}

// removedIndex reports whether a read has found the deletion marker of a record goalidx.
func removedIndex(e store.Entry, err error) bool {
	return errors.Is(err, store.ErrMarker) && strings.HasPrefix(e.Key, "goalidx.")
}

// state returns what the run has stored: the values without volatile fields, and their sequences.
func (tr *trial) state() (values []string, seqs []uint64) {
	name := ep.Token(tr.def.Endpoint)
	for i, from := range []store.Store{tr.facts, tr.records} {
		prefix := []string{cotaltest.Name.Subject("epf", name, ""), ""}[i]
		for e, err := range from.List(tr.ctx, []string{prefix + ">", "*." + name + ".>"}[i], tr.marks[i]) {
			if removedIndex(e, err) {
				e.Data, err = []byte(`"removed"`), nil
			}
			cotaltest.OK(tr.t, err)
			var value any
			cotaltest.OK(tr.t, json.Unmarshal(e.Data, &value))
			if kind, _, _ := strings.Cut(strings.TrimPrefix(e.Key, prefix), "."); !slices.Contains([]string{"dec", "svc", "oblig"}, kind) {
				values, seqs = append(values, fmt.Sprint(kind, steady(value))), append(seqs, e.Seq)
			}
		}
	}
	slices.Sort(values)
	return values, seqs
}

// each runs the scenario uninterrupted, then stops a process before its first write, its second, and so on. Every end state must equal the
// first. start starts the process behind the breaker, and returns functions to replace it and to stop both processes.
func (tr *trial) each(freeze bool, start func(*cotaltest.Breaker) (replace, stopOld, stopNew func())) {
	var want []string
	for n := 0; ; n++ {
		b := cotaltest.NewBreaker()
		replace, stopOld, stopNew := start(b)
		if b.KillBefore(n); freeze {
			b.FreezeBefore(n)
		}
		tripped := tr.play(b, replace)
		got, before := tr.state()
		b.Thaw()
		stopOld()
		if n == 0 {
			want = got
		}
		_, after := tr.state()
		equal(tr.t, want, got)
		equal(tr.t, before, after)
		if stopNew(); tr.t.Failed() || len(want) < 2 {
			tr.t.Fatalf("after the writes %q: %q", b.Writes(), got)
		} else if n > 0 && !tripped {
			tr.t.Logf("stopped before each of %d writes", n-1)
			return
		}
	}
}

func breakServices(t *testing.T, servers int, scenario string, freeze bool) {
	tr := newTrial(t, servers, scenario)
	stop := tr.Services(writers...)
	tr.renew()
	tr.serve(tr.creds, tr.handlers())
	stop()
	tr.each(freeze, func(b *cotaltest.Breaker) (replace, stopOld, stopNew func()) {
		// A takeover ends the frozen copy's subscriptions, so at worst one of its writes is still in flight.
		env, hears := tr.Env(b.Option()), new(nats.Conn)
		behind := env.Connect
		env.Connect = func(ctx context.Context, l duty.Login) (_ *nats.Conn, err error) {
			if l.Profile != "delivery" {
				return behind(ctx, l)
			}
			hears, err = tr.Env().Connect(ctx, l)
			return hears, err
		}
		stopNext := func() {}
		return func() { hears.Close(); stopNext = tr.Services(writers...) }, tr.ServicesIn(env, writers...), func() {
			equal(t, 1, tr.effects.Load())
			stopNext()
		}
	})
}

func breakInstance(t *testing.T, servers int, scenario string, freeze bool) {
	tr := newTrial(t, servers, scenario)
	tr.Services(writers...)
	tr.each(freeze, func(b *cotaltest.Breaker) (replace, stopOld, stopNew func()) {
		tr.renew()
		old := tr.serve(tr.creds, tr.handlers(), cotal.NATS(b.Option()))
		next := old
		return func() {
				if freeze {
					time.Sleep(2200 * time.Millisecond) // wait for the pending pulls to expire
				} else {
					old.conn.Close()
				}
				next = tr.serve(tr.creds, tr.handlers())
			}, func() {
				old.stop()
				old.conn.Close()
			}, func() {
				next.stop()
				next.conn.Close()
			}
	})
}

func together(t *testing.T, test func(*testing.T, int, string, bool), servers int, freeze bool, names ...string) {
	var all sync.WaitGroup
	for _, name := range names {
		all.Go(func() {
			t.Run(fmt.Sprintf("%s servers=%d freeze=%t", name, servers, freeze), func(t *testing.T) { test(t, servers, name, freeze) })
		})
	}
	all.Wait()
}

func TestServicesKilled(t *testing.T) {
	t.Parallel()
	together(t, breakServices, 1, false, "effect", "pool", "goal")
}

func TestInstanceKilled(t *testing.T) {
	t.Parallel()
	together(t, breakInstance, 1, false, "effect", "pool", "expiry")
}
