package socket

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
)

// The same limits are tested over real WebSockets in package cbqsd. Here the clock stands still, so the grace is exact.
func TestShareOfAnAddress(t *testing.T) {
	const tooMany = "the broker has too many connections"
	type outcome struct {
		Refusals   []string // of two further connections
		Replaced   []int    // indexes of the first connections
		TurnedAway uint64
	}
	admitted := []string{"", ""}
	for name, c := range map[string]struct {
		connections, held int
		age               time.Duration
		then              func(*Handler, *conn) // is done to the oldest
		from              string
		want              outcome
	}{
		"below the share":       {80, 18, 0, nil, "a", outcome{Refusals: admitted}},
		"a quarter":             {80, 19, 0, nil, "a", outcome{[]string{"", tooMany}, nil, 1}},
		"at least 16":           {20, 15, 0, nil, "a", outcome{[]string{"", tooMany}, nil, 1}},
		"within the grace":      {80, 20, time.Second - 1, nil, "a", outcome{[]string{tooMany, tooMany}, nil, 2}},
		"after the grace":       {80, 20, time.Second, nil, "a", outcome{admitted, []int{0, 1}, 0}},
		"old, below the share":  {80, 18, time.Second, nil, "a", outcome{Refusals: admitted}},
		"another address":       {80, 20, 0, nil, "b", outcome{Refusals: admitted}},
		"another address, late": {80, 20, time.Second, nil, "b", outcome{Refusals: admitted}},
		"all in use":            {10, 10, 0, nil, "b", outcome{[]string{tooMany, tooMany}, nil, 2}},
		"all in use, late":      {10, 10, time.Second, nil, "b", outcome{admitted, []int{0, 1}, 0}},
		"one has left":          {80, 20, 0, (*Handler).leave, "a", outcome{[]string{"", tooMany}, nil, 1}},
		"one has a session":     {80, 20, time.Second, (*Handler).know, "a", outcome{admitted, []int{1}, 0}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := New(Config{Limits: Limits{Connections: c.connections}})
				connect := func(peer string) (*conn, string) {
					next := newConn(h)
					next.peer = peer
					return next, h.admit(next)
				}
				var held []*conn
				for i := range c.held {
					next, refusal := connect("a")
					if held = append(held, next); refusal != "" {
						t.Fatalf("connection %d: %s", i, refusal)
					}
				}
				if time.Sleep(c.age); c.then != nil {
					c.then(h, held[0])
				}
				var got outcome
				for range 2 {
					_, refusal := connect(c.from)
					got.Refusals = append(got.Refusals, refusal)
				}
				for i, old := range held {
					if context.Cause(old.ctx) == error(noSession) {
						got.Replaced = append(got.Replaced, i)
					}
				}
				got.TurnedAway = h.Stats().TurnedAway
				if diff := cmp.Diff(c.want, got); diff != "" {
					t.Error(diff)
				}
			})
		})
	}
}
