package ledger

import (
	"context"
	"errors"
	"fmt"
)

// Gate is an entry with the fields "state" and, optionally, "generation". It is open while its state is "open", and its
// family must allow the move from "open" to "open".
//
// An issuer calls [Gate.Observe], writes its entries, calls [Gate.Finish], and hands out a credential only if that succeeds.
// A revoker closes the gate with [Store.Update] and then lists the entries. Both write the gate's key, so the revoker sees
// the entries of every credential that is handed out.
type Gate struct {
	store *Store
	key   string
}

// Gate returns the gate at key. It sends no request.
func (s *Store) Gate(key string) *Gate { return &Gate{s, key} }

// Observe returns the generation of an open gate. The error for a missing gate is both [ErrClosed] and [ErrAbsent].
func (g *Gate) Observe(ctx context.Context) (generation uint64, err error) {
	r, err := g.store.Get(ctx, g.key)
	if err != nil && !errors.Is(err, ErrAbsent) {
		return 0, err
	}
	return g.open(r)
}

// Finish confirms that the gate is still open at that generation, by a compare-and-set sent after the call began. Concurrent callers share
// one write. After any error the caller must not hand out its credential.
func (g *Gate) Finish(ctx context.Context, generation uint64) error {
	s := g.store
	arrived := s.turns.clock.Add(1)
	t, release, err := s.turns.take(ctx, g.key)
	if err != nil {
		return s.fail(g.key, ErrUnavailable, err)
	}
	defer release()
	if t.confirmed > arrived && t.generation == generation {
		return nil
	}
	var sent uint64
	_, err = s.update(ctx, g.key, func(r Row) ([]byte, error) {
		now, err := g.open(r)
		if err == nil && now != generation {
			err = s.fail(g.key, ErrClosed, fmt.Errorf("it is at generation %d, not %d", now, generation))
		}
		sent = s.turns.clock.Add(1)
		return r.Value, err
	})
	if err == nil {
		t.confirmed, t.generation = sent, generation
	}
	return err
}

func (g *Gate) open(r Row) (uint64, error) {
	if r.Revision == 0 {
		return 0, g.store.fail(g.key, ErrClosed, ErrAbsent)
	}
	var v struct {
		State      string `json:"state"`
		Generation uint64 `json:"generation"`
	}
	if err := r.Decode(&v); err != nil {
		return 0, err
	}
	if v.State != "open" {
		return 0, g.store.fail(g.key, ErrClosed, fmt.Errorf("it is %.40q", v.State))
	}
	return v.Generation, nil
}
