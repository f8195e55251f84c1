package planetest

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// Scenario is an operation for a test to interrupt. It must write the same entries on every run, so use [Rig.Now] and fixed ids.
type Scenario struct {
	Setup func(testing.TB, *Process) // runs on an empty space; may be nil
	Do    func(*Process) error       // must use Process.Ctx
	// Recover runs on the next plane, after Resume. If it is nil, Do runs again.
	Recover func(*Process) error
	Check   func(testing.TB, *Process) // after the recovery; may be nil

	Durable bool // if true, Resume alone must reach the end state once the first write is stored
	Varies  bool // the end state depends on the kill point, so only Check verifies it
}

// Crashes kills a plane before each write of a scenario and after the last, and compares the recovered state with the
// uninterrupted one. With twice it also kills each recovery before each of its writes. It returns the uninterrupted writes
// and the number of cases.
func (r *Rig) Crashes(t *testing.T, s Scenario, twice bool) (writes []string, cases int) {
	t.Helper()
	writes, want := r.Uninterrupted(t, s)
	for first := range len(writes) + 1 {
		recovery := r.Crash(t, s, want, first)
		cases++
		for second := 0; twice && second < recovery; second++ {
			r.Crash(t, s, want, first, second)
			cases++
		}
	}
	return writes, cases
}

// Prepare empties the space and returns a plane on which the scenario's Setup has run.
func (r *Rig) Prepare(t testing.TB, s Scenario) *Process {
	t.Helper()
	r.Reset(t)
	p := r.Start(t)
	if s.Setup != nil {
		s.Setup(t, p)
	}
	return p
}

// Uninterrupted runs a scenario and returns its writes and its end state.
func (r *Rig) Uninterrupted(t testing.TB, s Scenario) (writes []string, end State) {
	t.Helper()
	p := r.Prepare(t, s)
	defer p.Kill()
	p.Before(func(write string) { writes = append(writes, write) })
	natstest.OK(t, s.Do(p))
	p.Before(nil)
	if len(writes) == 0 {
		t.Fatal("the scenario writes nothing")
	}
	end = r.State(t)
	r.Judge(t, s, p, end)
	return writes, end
}

// Crash runs one case: it kills a plane after kills[0] writes, its successor after kills[1], and so on. It returns the number of writes of
// the final recovery.
func (r *Rig) Crash(t *testing.T, s Scenario, want State, kills ...int) int {
	t.Helper()
	var count atomic.Int64
	t.Run(fmt.Sprint("killed after ", kills), func(t *testing.T) {
		p, run := r.Prepare(t, s), s.Do
		for _, after := range kills {
			p.KillAfter(t, after, run)
			r.State(t).Check(t)
			p, run = r.Start(t), s.Resume
		}
		p.Before(func(string) { count.Add(1) })
		if s.Durable && slices.Max(kills) > 0 {
			natstest.OK(t, p.Resume(p.Ctx))
			if diff := cmp.Diff(want, r.State(t)); diff != "" {
				t.Errorf("after Resume alone (-uninterrupted +got):\n%s", diff)
			}
		}
		natstest.OK(t, s.Resume(p))
		p.Before(nil)
		r.Judge(t, s, p, want)
	})
	return int(count.Load())
}

// Resume recovers the scenario on a restarted plane.
func (s Scenario) Resume(p *Process) error {
	if err := p.Resume(p.Ctx); err != nil {
		return err
	} else if s.Recover != nil {
		return s.Recover(p)
	}
	return s.Do(p)
}

// KillAfter lets run make n writes, and kills the process before the next write or when run returns. An interrupted run must fail.
func (p *Process) KillAfter(t testing.TB, n int, run func(*Process) error) {
	t.Helper()
	defer p.Kill()
	p.Before(func(string) {
		if n--; n < 0 {
			p.Kill()
		}
	})
	if err := run(p); (err == nil) != (p.Ctx.Err() == nil) {
		t.Fatalf("killed: %t, but the answer is: %v", p.Ctx.Err() != nil, err)
	}
}

// Judge compares the state with that of an uninterrupted run, and calls the scenario's Check.
func (r *Rig) Judge(t testing.TB, s Scenario, p *Process, want State) {
	t.Helper()
	got := r.State(t)
	got.Check(t)
	if diff := cmp.Diff(want, got); diff != "" && !s.Varies {
		t.Errorf("end state (-uninterrupted +got):\n%s", diff)
	}
	if s.Check != nil {
		s.Check(t, p)
	}
}
