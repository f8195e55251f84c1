package spacedir

import (
	"io"
	"slices"

	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// checkSigner refuses a new account that the operator's key cannot sign. The other accounts were checked by their true size.
func checkSigner(s *space.Space, all []space.AccountState) error {
	if !slices.ContainsFunc(all, func(acc space.AccountState) bool { return acc.Change == keydir.Create }) {
		return nil
	}
	sizes, err := jwtplan.Sizes(s.Contract)
	if err != nil {
		return err
	}
	for _, acc := range all {
		if acc.Change != keydir.Create {
			continue
		}
		if err := checkNewSize(s, s.AccountLabel(acc.Name), sizes[acc.Name]); err != nil {
			return err
		}
	}
	return nil
}

func checkNewSize(s *space.Space, account string, size int) error {
	if s.Dir != nil {
		return s.Dir.CheckSigner(account, size, 0)
	}
	a, err := s.Agent()
	if err != nil {
		return err
	}
	if key, err := a.Reserve(keydir.ForOperator, keydir.OperatorPurpose); key == nil {
		return err
	}
	return a.CheckSize(account, size, 0)
}

// rehearse plans a first apply, and returns what refuses it.
func (t Target) rehearse(req target.Request) error {
	if !space.NeedsRehearsal(t.Agent, req.PlanOnly, req.Server, t.Dir) {
		return nil
	}
	req.Notes, req.PlanOnly = io.Discard, true
	dry, err := t.Plan(req)
	if err == nil {
		dry.Close()
	}
	return err
}

// keysPlace says in the plan for a new directory which of its keys are in the agent.
func keysPlace(offer keydir.Offer) string {
	if offer.Empty() {
		return ""
	}
	return "; " + keydir.NewAgent(offer).Rule()
}
