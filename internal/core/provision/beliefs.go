package provision

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// SetComparison makes the plans of a space ask every server about JetStream before they change anything. The space's own logins hear only
// the leaders. As a member of Space, it would make [census.Comparison] public API.
func SetComparison(s *Space, open func() (census.Comparison, error)) {
	s.comparison = comparison{open: open, wait: census.AgreeTime}
}

// TuneComparison says more about a run. A hurried one takes access away, and does not wait for servers to agree. One that deletes has
// steps that are added to its plan later.
func TuneComparison(s *Space, hurried, deletes bool) {
	if hurried {
		s.comparison.wait = time.Second
	}
	s.comparison.deletes = deletes
}

type comparison struct {
	open    func() (census.Comparison, error) // nil if the servers are not compared
	wait    time.Duration
	deletes bool
}

// Disagreeing returns why nothing may be written to servers that differ about their meta group.
func Disagreeing(how string) string {
	return "the servers disagree about JetStream, and can delete streams (" + how + "): cotalctl explain D076 has the repair"
}

// compareBeliefs refuses the steps on which the servers differ, and notes the copies of streams that JetStream does not know.
func (s *Session) compareBeliefs(ctx context.Context, plan *Plan) error {
	c := s.space.comparison
	isStep := func(a Action) bool { return a.Action != None && a.Action != Refuse }
	if c.open == nil || !c.deletes && !slices.ContainsFunc(plan.Actions, isStep) {
		return nil
	}
	servers, err := c.open()
	if err != nil {
		return err
	}
	beliefs, err := servers.Compare(ctx, c.wait)
	if err != nil {
		return err
	}
	said := false // the reason is long, and one refused step stops all
	for i := range plan.Actions {
		a := &plan.Actions[i]
		stream, _, _ := strings.Cut(a.Name, "/")
		at := [2]string{a.Account, stream}
		if a.Store != nil && a.Store.Missing {
			a.Store.Strays = beliefs.Holders[at]
		}
		switch {
		case beliefs.Disagreement != "" && !said && (isStep(*a) || c.deletes):
			a.refuse(Disagreeing(beliefs.Disagreement))
			said = true
		case beliefs.Diverged[at] != "" && isStep(*a):
			a.refuse("the replicas of " + stream + " differ (" + beliefs.Diverged[at] + "): cotalctl doctor shows the repair")
		}
	}
	return nil
}
