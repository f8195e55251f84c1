package ledger_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"

	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func move(ctx context.Context, s *ledger.Store, key, value string) ledger.Row {
	return must.Get(s.Update(ctx, key, func(ledger.Row) ([]byte, error) { return []byte(value), nil }))
}

func TestGateStates(t *testing.T) {
	r, ctx := newRig(t), t.Context()
	g := r.Gate("gate.a")
	want(t, errOf(g.Observe(ctx)), ledger.ErrClosed)
	want(t, g.Finish(ctx, 0), ledger.ErrAbsent)
	move(ctx, r.Store, "gate.a", `{"state":"open","generation":1}`)
	want(t, g.Finish(ctx, must.Get(g.Observe(ctx))), nil)
	overtaken := r.open(ledger.Intercept(func(_ context.Context, _ ledger.Row, write func() error) error {
		move(ctx, r.Store, "gate.a", `{"state":"frozen","generation":1}`)
		return write()
	}))
	want(t, overtaken.Gate("gate.a").Finish(ctx, 1), ledger.ErrClosed)
	want(t, errOf(g.Observe(ctx)), ledger.ErrClosed)
	move(ctx, r.Store, "gate.a", `{"state":"open","generation":2}`)
	want(t, g.Finish(ctx, 1), ledger.ErrClosed)
	want(t, g.Finish(ctx, 2), nil)
}

// Callers that arrive during a write are not covered by it, and share the next write.
func TestGateWritesOnceForAllWhoWait(t *testing.T) {
	r, ctx := newRig(t), t.Context()
	move(ctx, r.Store, "gate.a", `{"state":"open"}`)
	var s *ledger.Store
	var group sync.WaitGroup
	arrive := sync.OnceFunc(func() {
		for range 100 {
			group.Go(func() { want(t, s.Gate("gate.a").Finish(ctx, 0), nil) })
		}
		natstest.Await(t, func() string {
			if s.Waiting("gate.a") < 100 {
				return "all to wait"
			}
			return ""
		})
	})
	s = r.open(ledger.Intercept(func(_ context.Context, _ ledger.Row, write func() error) error { defer arrive(); return write() }))
	want(t, s.Gate("gate.a").Finish(ctx, 0), nil)
	if group.Wait(); r.writes() != 3 {
		t.Errorf("got %d writes of the gate, want 2", r.writes()-1)
	}
}

func TestFreezeSeesEveryRelease(t *testing.T) { raceFreeze(newRig(t), 2) }

// raceFreeze lets two stores issue credentials until a third freezes the gate.
func raceFreeze(r *rig, rounds int) {
	ctx, issuers := r.t.Context(), []*ledger.Store{r.open(), r.open()}
	for round := range rounds {
		gate, released := fmt.Sprint("gate.", round), make(chan uint64, 200)
		move(ctx, r.Store, gate, `{"state":"open"}`)
		var group sync.WaitGroup
		for i := range 20 {
			group.Go(func() {
				for n := range 10 {
					stored := must.Get(issuers[i%2].Put(ctx, row(fmt.Sprintf("cred.%d-%d-%d", round, i, n), "active")))
					if err := issuers[i%2].Gate(gate).Finish(ctx, 0); !errors.Is(err, ledger.ErrClosed) {
						released <- must.Get(stored, err).Revision
					}
				}
			})
		}
		<-released
		frozen := move(ctx, r.Store, gate, `{"state":"frozen"}`)
		group.Wait()
		close(released)
		for revision := range released {
			if revision > frozen.Revision {
				r.t.Errorf("row %d was released after the freeze at %d", revision, frozen.Revision)
			}
		}
	}
}
