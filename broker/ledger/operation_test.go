package ledger_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/ledger"
)

var errKilled = errors.New("killed")

// operations returns operations that crash at stop: 1 is before the first write, 2 after it, and so on; 0 is never.
func (r *rig) operations(fence ledger.Row, stop int) *ledger.Operations {
	s := r.open(ledger.Intercept(func(_ context.Context, _ ledger.Row, write func() error) error {
		if stop -= 2; stop == -1 {
			return errKilled
		} else if err := write(); stop != 0 {
			return err
		}
		return errKilled
	}))
	create := func(key string) ledger.Step {
		return ledger.Step{Name: key,
			Done: func(ctx context.Context) (bool, error) { return errOf(s.Get(ctx, key)) == nil, nil },
			Do:   func(ctx context.Context) error { return errOf(s.Put(ctx, row(key, ""))) }}
	}
	return &ledger.Operations{Store: s, Pattern: "stage.*.intent", Fence: &fence, Keep: time.Hour, Kinds: map[string]ledger.Kind{
		"pair": {
			Begin: func(context.Context, ledger.Intent) (any, error) { return r.writes(), nil },
			Steps: func(_ context.Context, in ledger.Intent) ([]ledger.Step, error) {
				return []ledger.Step{create("uid.a." + string(in.Basis)), create("uid.b." + string(in.Basis))}, nil
			}},
		"hopeless": {Steps: func(context.Context, ledger.Intent) ([]ledger.Step, error) { return nil, ledger.ErrAbandoned }},
	}}
}

func TestOperationsResumeAtEveryWrite(t *testing.T) {
	r, ctx := newRig(t), t.Context()
	fence := move(ctx, r.Store, "gate.claim", `{"state":"open"}`)
	for first := 2; first <= 8; first++ {
		for second := 1; second <= 6; second++ {
			id, before := fmt.Sprint(first, "-", second), r.writes()
			want(t, r.operations(fence, first).Run(ctx, id, "pair", "<x>"), errKilled)
			if err := r.operations(fence, second).Resume(ctx); err != nil {
				want(t, err, errKilled)
			}
			want(t, r.operations(fence, 0).Resume(ctx), nil)
			want(t, r.operations(fence, 1).Run(ctx, id, "pair", "<x>"), nil)
			if got := r.writes() - before; got != 4 {
				t.Errorf("%s: got %d writes, want 4", id, got)
			}
		}
	}
}

func TestOperationsRefuse(t *testing.T) {
	r, ctx := newRig(t), t.Context()
	fence := move(ctx, r.Store, "gate.claim", `{"state":"open"}`)
	ops := r.operations(fence, 0)
	want(t, ops.Run(ctx, "a", "pair", 1), nil)
	want(t, ops.Run(ctx, "a", "pair", 2), ledger.ErrConflict)
	want(t, ops.Run(ctx, "a", "hopeless", 1), ledger.ErrConflict)
	want(t, ops.Run(ctx, "a.b", "pair", 1), ledger.ErrKey)
	want(t, ops.Run(ctx, "b", "hopeless", 1), ledger.ErrAbandoned)
	want(t, r.operations(fence, 1).Run(ctx, "b", "hopeless", 1), ledger.ErrAbandoned)
	want(t, r.operations(fence, 2).Run(ctx, "c", "pair", 1), errKilled)
	successor := move(ctx, r.Store, "gate.claim", `{"state":"open"}`)
	want(t, ops.Resume(ctx), ledger.ErrFenced)
	want(t, ops.Run(ctx, "d", "pair", 1), ledger.ErrFenced)
	if r.writes() != successor.Revision {
		t.Error("the fenced writer wrote")
	}
	want(t, r.operations(successor, 0).Resume(ctx), nil)
}
