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
// recent cost is above leastFlood, and floodRatio times the median of the others. That leaves it a burst, and then at least a tenth of the
// time. It pauses only for what others send: each of their messages earns them a turn, in which its answer or next step passes too.
const (
	leastFlood, floodRatio = float64(1500 * time.Millisecond), 4
	costHalfLife           = 10 * time.Second
	highestCost            = time.Second // of one step; a longer one has waited for the broker
	activeTime             = time.Minute // for so long after its last message, a sender counts among the others
	turn                   = 250 * time.Millisecond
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

	mu      sync.Mutex
	senders map[string]*sender // by principal
	charges int64              // of all senders
	pruned  time.Time
}

type sender struct {
	cost    Meter
	settled int64     // the part of Shares.charges that is its own, or that it has yielded to
	yields  time.Time // until when others have their turn
}

// New returns the shares of one copy of the services. ask asks the plane for the bound.
func New(ask func(context.Context) (int64, error)) *Shares {
	return &Shares{ask: ask, senders: map[string]*sender{}}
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
func (s *Shares) Charge(name string, cost time.Duration, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	own := s.senders[name]
	if own == nil {
		own = &sender{settled: s.charges}
		s.senders[name] = own
	}
	own.cost = own.cost.Plus(float64(min(cost, highestCost)), now, costHalfLife)
	own.settled++
	s.charges++
	if now.Sub(s.pruned) > activeTime {
		s.pruned = now
		maps.DeleteFunc(s.senders, func(_ string, each *sender) bool { return now.Sub(each.cost.at) > activeTime })
	}
}

// Pace returns how long a sender must wait: until its cost has faded, or the others have had their turns.
func (s *Shares) Pace(name string, now time.Time) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	own := s.senders[name]
	if own == nil {
		return 0
	}
	earned := time.Duration(s.charges-own.settled) * turn
	own.settled = s.charges
	owed := min(max(own.yields.Sub(now), 0)+earned, LongestPause)
	if owed == 0 {
		return 0
	}
	fades, lastOther := s.excess(own, now)
	if fades == 0 {
		return 0
	}
	owed = max(0, min(owed, lastOther.Add(LongestPause).Sub(now))) // turns are not saved up
	own.yields = now.Add(owed)
	return min(fades, owed)
}

// excess returns how long the cost of a sender takes to fade below that of a flood. If it floods, it also returns when another has last sent.
func (s *Shares) excess(own *sender, now time.Time) (fades time.Duration, lastOther time.Time) {
	cost := own.cost.At(now, costHalfLife)
	if cost < leastFlood {
		return 0, lastOther
	}
	var others []float64
	for _, other := range s.senders {
		if other == own || now.Sub(other.cost.at) > activeTime {
			continue
		}
		others = append(others, other.cost.At(now, costHalfLife))
		if other.cost.at.After(lastOther) {
			lastOther = other.cost.at
		}
	}
	if len(others) == 0 {
		return 0, lastOther
	}
	slices.Sort(others)
	limit := max(leastFlood, floodRatio*others[(len(others)-1)/2])
	return time.Duration(math.Log2(max(cost/limit, 1)) * float64(costHalfLife)), lastOther
}
