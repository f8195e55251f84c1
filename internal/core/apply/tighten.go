package apply

import (
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Tightens reports whether next takes a step from a user as found towards fine lines. old may be nil.
func Tightens(old, next *contract.Contract) bool {
	return slices.ContainsFunc(next.Users, func(u contract.User) bool {
		p := next.Profiles[u.Profile]
		switch {
		case u.Login == "" || contract.IsReturned(p):
			return false
		case old == nil || old.Profiles[p.Name] == nil || contract.IsReturned(old.Profiles[p.Name]):
			return true
		}
		return contract.IsCoarse(old, p.Name) && !contract.IsCoarse(next, p.Name)
	})
}

// CanWait reports whether the plan tightens a user who works today, and removes none. Such a plan is applied as a whole or not at all.
func (p *Plan) CanWait() bool {
	return p.Tightens && !slices.ContainsFunc(p.Items, func(i Item) bool { return i.Ends || i.Kind == KindUser && i.Mark == Remove })
}

// Obstacles returns the items about stores and consumers that would make the run fail after its grants are in force.
func (p *Plan) Obstacles() []Item {
	return slice.Filter(p.Items, func(i Item) bool {
		unread := i.Kind == KindConsumer && !strings.Contains(i.Name, "/") // the run asks again
		return i.AboutStore() && (i.Effect == Refused || i.Effect == Unmet && !unread)
	})
}

// InTheWayHint is the hint for [InTheWay].
const InTheWayHint = "the lines with ! say what to change; --force applies the grants anyway"

// InTheWay returns the error for [Plan.Obstacles].
func InTheWay(obstacles []Item) error {
	names := sorted.Set(slice.Map(obstacles, func(i Item) string { return i.Name }))
	return fmt.Errorf("the policy would not be enforced for %s, so no user was tightened", Names(names))
}

// StaleCeiling says why the ceiling of a profile does not fit the login that it takes over, or returns "". was are the login's permissions.
// Somebody may have narrowed them since the policy described them.
func StaleCeiling(p *contract.Profile, was jwt.Permissions) string {
	ceiling := contract.CeilingOf(p)
	if ceiling == nil {
		return ""
	}
	has, most := inventory.NewPowers(was), inventory.FoundPowers(ceiling.Access)
	if most.Responses && has.Responses && most.ResponseLimits != has.ResponseLimits {
		return "its login has allow_responses: " + has.ResponseLimits.String() + "; write that into at_most"
	}
	more := beyond(most, has)
	for g := range has.Written() { // beyond does not tell queues apart
		listed := slices.Contains(slices.Collect(most.Written()), g)
		if _, reached := most.MaySome(subject.Sub, g.Pattern); g.Queue != "" && reached && !listed {
			more = append(more, "subscribe "+string(g.Pattern)+" in other queues")
		}
	}
	if more == nil {
		return ""
	}
	return "its at_most allows more than its login has now, such as " + more[0] + "; correct at_most"
}
