package spacedir

import (
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// checkSigner refuses a new account whose estimated JWT is too large for an ssh-agent to sign. Existing accounts were checked by their real size.
func checkSigner(s *space.Space, all []space.AccountState) error {
	created := slice.Filter(all, func(acc space.AccountState) bool { return acc.Change == keydir.Create })
	if len(created) == 0 {
		return nil
	}
	sizes, err := jwtplan.Sizes(s.Contract)
	if err != nil {
		return err
	}
	for _, acc := range created {
		if err := checkNewSize(s, s.AccountLabel(acc.Name), sizes[acc.Name]); err != nil {
			return err
		}
	}
	return nil
}

// checkNewSize fails if the operator's key is in an ssh-agent, or will be, and the agent cannot sign an account JWT of that size.
func checkNewSize(s *space.Space, account string, size int) error {
	const revocations = 0 // the account is new
	if s.Dir != nil {
		return s.Dir.CheckSigner(account, size, revocations)
	}
	agent, err := s.Agent()
	if err != nil {
		return err
	}
	if key, err := agent.Reserve(keydir.ForOperator, keydir.OperatorPurpose); key == nil { // an error, or the operator's key will be a file
		return err
	}
	return agent.CheckSize(account, size, revocations)
}

// agentKeysText returns the text that tells, in the plan for a new directory, which keys come from the ssh-agent.
func agentKeysText(offer keydir.Offer) string {
	if offer.Empty() {
		return ""
	}
	return "; " + keydir.NewAgent(offer).Rule()
}
