// Package fair is what the services share in order to charge their work to its senders. The fan-out and the canonicalizers note what each
// sender costs, and the read service answers a sender that asks for an allowance.
package fair

import (
	"context"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/wire/ep"
)

// The unit of cost is one small stored message. The figures are rough counts of the requests to the broker.
const (
	DirectCost     = 3
	SubmissionCost = 20
	unitBytes      = 16 << 10
)

// A sender floods if its recent cost is above leastFlood, and floodRatio times the median of the others. That leaves it a burst of 15,000 units,
// and then 1,000 a second.
const (
	leastFlood, floodRatio = 15_000, 4
	costHalfLife           = 10 * time.Second
	activeTime             = time.Minute // for so long after its last message, a sender counts among the others
	longestPause           = time.Second
	boundLife              = 10 * time.Second
)

// Cost is what one message costs for its size.
func Cost(bytes int64) float64 { return 1 + float64(bytes)/unitBytes }

// Meter is a sum whose parts fade.
type Meter struct {
	sum float64
	at  time.Time
}

// At returns the sum.
func (m Meter) At(now time.Time, halfLife time.Duration) float64 {
	return m.sum * math.Exp2(-max(now.Sub(m.at), 0).Seconds()/halfLife.Seconds())
}

// Plus returns the meter with one more part.
func (m Meter) Plus(amount float64, now time.Time, halfLife time.Duration) Meter {
	return Meter{m.At(now, halfLife) + amount, now}
}

// Gate says how many of the wanted messages one service has room for.
type Gate func(ctx context.Context, who ep.Caller, want ep.Want) (ep.Allowance, error)

// Posts names the gate of the fan-out. Each other gate has the name of its endpoint.
const Posts = "#"

// Shares is safe for concurrent use.
type Shares struct {
	ask   func(context.Context) (int64, error)
	gates sync.Map

	asking sync.Mutex
	bound  int64
	asked  time.Time

	mu     sync.Mutex
	costs  map[string]Meter // by principal
	pruned time.Time
}

// New returns the shares of one copy of the services. ask asks the plane for the bound.
func New(ask func(context.Context) (int64, error)) *Shares {
	return &Shares{ask: ask, costs: map[string]Meter{}}
}

// Bound returns the bytes that senders share in each stream, or 0 if the space has no shares. While the plane is down, its last answer holds.
func (s *Shares) Bound(ctx context.Context) int64 {
	s.asking.Lock()
	defer s.asking.Unlock()
	if time.Since(s.asked) > boundLife {
		if bound, err := s.ask(ctx); err == nil {
			s.bound = bound
		}
		s.asked = time.Now()
	}
	return s.bound
}

// SetGate registers a gate.
func (s *Shares) SetGate(name string, gate Gate) { s.gates.Store(name, gate) }

// Pass asks a gate. One that does not exist allows everything.
func (s *Shares) Pass(ctx context.Context, name string, who ep.Caller, want ep.Want) (ep.Allowance, error) {
	if gate, has := s.gates.Load(name); has {
		return gate.(Gate)(ctx, who, want)
	}
	return ep.Allowance{Messages: want.Messages}, nil
}

// Charge adds to the cost of a sender.
func (s *Shares) Charge(sender string, cost float64, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.costs[sender] = s.costs[sender].Plus(cost, now, costHalfLife)
	if now.Sub(s.pruned) > activeTime {
		s.pruned = now
		maps.DeleteFunc(s.costs, func(_ string, m Meter) bool { return now.Sub(m.at) > activeTime })
	}
}

// Pace returns how long a sender must wait for its cost to fade, and whether it is near that limit. A sender that is alone never waits.
func (s *Shares) Pace(sender string, now time.Time) (pause time.Duration, near bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	own := s.costs[sender].At(now, costHalfLife)
	if own < leastFlood/2 {
		return 0, false
	}
	var others []float64
	for name, m := range s.costs {
		if name != sender && now.Sub(m.at) <= activeTime {
			others = append(others, m.At(now, costHalfLife))
		}
	}
	if len(others) == 0 {
		return 0, false
	}
	slices.Sort(others)
	limit := max(leastFlood, floodRatio*others[(len(others)-1)/2])
	pause = time.Duration(math.Log2(max(own/limit, 1)) * float64(costHalfLife))
	return min(pause, longestPause), own > limit/2
}
