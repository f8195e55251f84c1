package provision

import (
	"context"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// SetBeliefs makes the plans of a space ask every server about JetStream before they change anything. The space's own logins hear only
// the leaders. As a member of Space, it would make [census.Beliefs] public API.
func SetBeliefs(s *Space, ask func(context.Context) (census.Beliefs, error)) { s.beliefs = ask }

// Disagreeing returns why nothing may be written to servers that differ about their meta group.
func Disagreeing(how string) string {
	return "the servers disagree about JetStream, and can delete streams (" + how + "): cotalctl explain D076 has the repair"
}

// compareBeliefs refuses the steps on which the servers differ, and notes the copies of streams that JetStream does not know.
func (s *Session) compareBeliefs(ctx context.Context, plan *Plan) error {
	isStep := func(a Action) bool { return a.Action != None && a.Action != Refuse }
	if s.space.beliefs == nil || !slices.ContainsFunc(plan.Actions, isStep) {
		return nil
	}
	beliefs, err := s.space.beliefs(ctx)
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
		case !isStep(*a):
		case beliefs.Disagreement != "" && !said:
			a.refuse(Disagreeing(beliefs.Disagreement))
			said = true
		case beliefs.Diverged[at] != "":
			a.refuse("the replicas of " + stream + " differ (" + beliefs.Diverged[at] + "): cotalctl doctor shows the repair")
		}
	}
	return nil
}
