package evict

import (
	"errors"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestOnlyListenersShareARoster(t *testing.T) {
	s := natstest.Start(t)
	e := evictorAt(t, s, s.System, s.Account)
	e.config.Roster = &Roster{}
	nc := s.Connect(t, s.User(t, jwt.Permissions{}))
	must.Get(nc.SubscribeSync("chat.a"))
	natstest.OK(t, nc.Flush())
	listeners := func() error {
		found, err := e.Listeners(t.Context(), "chat.")
		if err == nil && len(found) != 1 {
			t.Errorf("got %d listeners, want 1", len(found))
		}
		return err
	}
	natstest.OK(t, listeners())

	// Another evictor has just found a server missing.
	e.config.Roster.last.Store(&rollCall{err: ErrIncomplete, at: time.Now().Add(time.Hour)})
	if err := listeners(); !errors.Is(err, ErrIncomplete) {
		t.Errorf("got %v, want the shared result", err)
	}
	wantEvicted(t, e, 0)
	e.config.Roster.last.Store(&rollCall{err: ErrIncomplete, at: time.Now().Add(-2 * time.Second)})
	natstest.OK(t, listeners())
}
