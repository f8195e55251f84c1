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

// A sender's cost is the time that the services spend on it. So its pace follows the machine, and falls when that is busy. It floods if its
// recent cost is above leastFlood, and floodRatio times the median of the others. That leaves it a burst, and then a tenth of the time.
const (
	leastFlood, floodRatio = float64(1500 * time.Millisecond), 4
	costHalfLife           = 10 * time.Second
	highestCost            = time.Second // of one step; a longer one has waited for the broker
	activeTime             = time.Minute // for so long after its last message, a sender counts among the others
	boundLife              = 10 * time.Second
)

// LongestPause is the most that a sender waits for one allowance.
const LongestPause = 2 * time.Second

// Weight is the work for a message of some size, in small messages.
func Weight(bytes int64) float64 { return 1 + float64(bytes)/(16<<10) }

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
type Gate = func(ctx context.Context, who ep.Caller, want ep.Want) (ep.Allowance, error)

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
func (s *Shares) Charge(sender string, cost time.Duration, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.costs[sender] = s.costs[sender].Plus(float64(min(cost, highestCost)), now, costHalfLife)
	if now.Sub(s.pruned) > activeTime {
		s.pruned = now
		maps.DeleteFunc(s.costs, func(_ string, m Meter) bool { return now.Sub(m.at) > activeTime })
	}
}

// Pace returns how long a sender must wait for its cost to fade. A sender that is alone never waits.
func (s *Shares) Pace(sender string, now time.Time) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	own := s.costs[sender].At(now, costHalfLife)
	if own < leastFlood {
		return 0
	}
	var others []float64
	for name, m := range s.costs {
		if name != sender && now.Sub(m.at) <= activeTime {
			others = append(others, m.At(now, costHalfLife))
		}
	}
	if len(others) == 0 {
		return 0
	}
	slices.Sort(others)
	limit := max(leastFlood, floodRatio*others[(len(others)-1)/2])
	pause := time.Duration(math.Log2(max(own/limit, 1)) * float64(costHalfLife))
	return min(pause, LongestPause)
}
