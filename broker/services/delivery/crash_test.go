//go:build integration

package delivery_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/broker/services"
	"github.com/cotalctl/cotalctl/broker/services/delivery"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
	"github.com/cotalctl/cotalctl/wire/ep"
)

func TestKilled(t *testing.T)        { testBroken(t, 1, false, 1) }
func TestKilledOnThree(t *testing.T) { testBroken(t, 3, false, 1) }
func TestFrozen(t *testing.T)        { testBroken(t, 1, true, 8) }

func TestLongFrozenOnThree(t *testing.T) {
	step := 12
	if tier.Long {
		step = 1
	}
	testBroken(t, 3, true, step)
}

// testBroken stops the service before every step-th write of a scenario, and lets a successor finish it.
func testBroken(t *testing.T, servers int, freeze bool, step int) {
	t.Parallel()
	w := newWorld(t, servers)
	bob, carol := w.member("bob", "team.>"), w.member("carol", "team.>")
	want := []string{"bob has [one two]", "bob is in from 0", "carol has [mention one]", "carol is in from 0 to 1"}
	for n := 1; ; n += step {
		r := &run{world: w, breaker: cotaltest.NewBreaker(), channel: fmt.Sprint("team.n", n), freeze: freeze}
		got := r.story(n, bob, carol)
		if diff := cmp.Diff(want, got); diff != "" {
			t.Fatalf("stopped before the last of %q: %s", r.breaker.Writes(), diff)
		}
		const writes = 14 // 3 rows, 4 copies, 3 acknowledgements each of CHAT and INBOX, and the cursor at least once
		if r.next == nil {
			if n <= writes {
				t.Errorf("the story has ended after %q", r.breaker.Writes())
			}
			return
		}
	}
}

// run is one run of the scenario, on its own channel.
type run struct {
	*world
	breaker *cotaltest.Breaker
	channel string
	freeze  bool
	next    *services.Copy // the successor, if there was one
}

func (r *run) story(n int, bob, carol member) (state []string) {
	t, base := r.t, r.frontier()
	first := cotaltest.Must(services.Start(t.Context(), r.Env(r.breaker.Option()), delivery.Start))(t)
	if r.freeze {
		r.breaker.FreezeBefore(n)
	} else {
		r.breaker.KillBefore(n)
	}
	told := r.succeed()
	r.ask(bob, ep.JoinCommand)
	r.ask(carol, ep.JoinCommand)
	r.send(r.channel, "one")
	r.ask(carol, ep.LeaveCommand)
	r.send(r.channel, "two")
	r.send("team.live", "mention", "carol")
	r.settle()
	if told(); r.freeze && r.next != nil {
		r.breaker.Thaw()
	}
	if r.next != nil {
		defer r.next.Stop()
	}
	if r.next == nil || r.freeze {
		defer first.Stop()
	} else {
		go first.Stop() // Stop waits for the dead connections
	}
	r.send("team.live", "end", "bob", "carol")
	rows := cotaltest.Must(duty.Members(r.authority, cotaltest.Name).Rows(t.Context()))(t)
	for _, m := range []member{bob, carol} {
		name := m.Self.Principal().Actor
		// A later message can overtake one that the stopped copy still holds: §4 allows that of a redelivery.
		state = append(state, fmt.Sprint(name, " has ", slices.Sorted(slices.Values(r.copies(m)))))
		for _, interval := range rows[m.Self.Dash()].Memberships.Memberships {
			if interval.Channel == r.channel && interval.LeaveCursor == nil {
				state = append(state, fmt.Sprint(name, " is in from ", interval.JoinCursor-base))
			} else if interval.Channel == r.channel {
				state = append(state, fmt.Sprint(name, " is in from ", interval.JoinCursor-base, " to ", *interval.LeaveCursor-base))
			}
		}
	}
	r.settle()
	return state
}

// succeed starts the successor when the breaker trips. Calling told disarms the breaker.
func (r *run) succeed() (told func()) {
	over := make(chan struct{})
	var watching sync.WaitGroup
	watching.Go(func() {
		select {
		case <-r.breaker.Tripped():
		case <-over:
		}
		select {
		case <-r.breaker.Tripped():
			var err error
			if r.next, err = services.Start(r.t.Context(), r.Env(), delivery.Start); err != nil {
				r.t.Error(err)
			}
		default:
		}
	})
	return func() { r.breaker.Disarm(); close(over); watching.Wait() }
}

// ask repeats a call until a copy answers. A frozen copy is not evicted here, so it still receives calls.
func (r *run) ask(m member, command string) {
	wait := 250 * time.Millisecond
	cotaltest.Await(r.t, "an answer to "+command, func() bool {
		ctx, cancel := context.WithTimeout(r.t.Context(), wait)
		defer cancel()
		err := m.Ask(ctx, command, ep.ChannelArgs{Channel: r.channel}, nil)
		if ep.CodeOf(err) == ep.DeadlineExceeded {
			wait += wait / 2
		}
		return err == nil
	})
}
