package apply

import (
	"cmp"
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
	if more := exceeds(inventory.FoundPowers(ceiling.Access), inventory.NewPowers(was)); more != "" {
		return "its at_most does not fit its login, which " + more + "; correct at_most"
	}
	return ""
}

// staleReturn returns an item if a profile goes back to an as_found that allows more than its ceiling did. The file may be an old one.
func staleReturn(was, is *contract.Profile) []Item {
	from := contract.CeilingOf(was)
	to := contract.CeilingOf(is)
	if from == nil || !contract.IsReturned(is) {
		return nil
	}
	more := exceeds(inventory.FoundPowers(to.Access), inventory.FoundPowers(from.Access))
	for i, term := range from.List() {
		if !slices.Equal(term.Values, to.List()[i].Values) {
			more = cmp.Or(more, "has another value for "+term.Key)
		}
	}
	if more == "" {
		return nil
	}
	return []Item{{Mark: Look, Kind: KindProfile, Name: is.Name, Effect: Widens, Slip: true,
		Text: "its as_found does not fit what was found, which " + more + "; --as-found " + is.Name + " restores that"}}
}

// exceeds completes a sentence about has, if most allows something more or has other limits for responses. Otherwise it returns "".
func exceeds(most, has *inventory.Powers) string {
	if most.Responses && has.Responses && most.ResponseLimits != has.ResponseLimits {
		return "has allow_responses: " + contract.ResponseLimits(has.ResponseLimits).String()
	}
	if more := beyond(most, has); more != nil {
		return "lacks all or some of " + more[0]
	}
	// The check above ignores queue groups. So try the overlap of each pair of entries as a plain subscription, in either entry's group,
	// and in an unrelated group.
	entries := slices.Concat(most.Sub.Allow, most.Sub.Deny, has.Sub.Allow, has.Sub.Deny, []subject.Entry{{Pattern: ">"}})
	for _, queued := range slice.Filter(entries, func(e subject.Entry) bool { return e.Queue != "" }) {
		for _, e := range entries {
			both, overlaps := subject.Intersect(queued.Pattern, e.Pattern)
			for _, queue := range []string{"", queued.Queue, e.Queue, "other"} {
				if overlaps && most.CanSubscribe(string(both), queue).Allowed && !has.CanSubscribe(string(both), queue).Allowed {
					return "lacks subscribe " + subject.Entry{Pattern: both, Queue: queue}.String()
				}
			}
		}
	}
	return ""
}
