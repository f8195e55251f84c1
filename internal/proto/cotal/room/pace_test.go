//go:build integration

package room_test

import (
	"sync/atomic"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestASlowedSenderIsToldOnce(t *testing.T) {
	t.Parallel()
	s := cotaltest.New(t, cotaltest.Options{})
	s.ServicesIn(s.PlaneEnv())
	var told atomic.Int64
	grants := map[string]any{"allowPublish": []any{"logs"}}
	importer := s.Connect(s.Activate("importer", grants), cotal.Slowed(func() { told.Add(1) }))
	ann := s.Connect(s.Activate("ann", grants), cotal.Slowed(func() { t.Error("the quiet member is slowed") }))
	s.Agent("reader", map[string]any{"allowSubscribe": []any{"logs"}})
	round := func() {
		natstest.OK(t, ann.Send(t.Context(), cotal.Channel("logs"), "hello"))
		for range 200 {
			natstest.OK(t, importer.Send(t.Context(), cotal.Channel("logs"), "a line"))
		}
	}
	natstest.Until(t, "a pause", func() bool {
		round()
		return told.Load() > 0
	})
	for range 3 {
		round()
	}
	if got := told.Load(); got != 1 {
		t.Errorf("the sender was told %d times, want once", got)
	}
}
