package space

import (
	"fmt"
	"io"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// Agent returns the source of the space's new keys, which generates each key or takes it from an ssh-agent.
func (s *Space) Agent() (*keydir.Agent, error) {
	if s.Dir != nil {
		return keydir.AgentOf(s.Dir)
	}
	if s.plannedAgent == nil {
		s.plannedAgent = keydir.NewAgent(s.Env.offer)
	}
	// The directory does not exist yet, so its operator will take a key before the space does.
	_, err := s.plannedAgent.Reserve(keydir.ForOperator, keydir.OperatorPurpose)
	return s.plannedAgent, err
}

// acceptAgent tells the locked directory which ssh-agent keys the user has offered with [UseAgent].
func (s *Space) acceptAgent() error {
	newRule, err := keydir.Accept(s.Dir, s.Env.offer, s.Request.PlanOnly)
	if newRule != "" && err == nil {
		fmt.Fprintf(s.Env.Notes, "cotalctl: note: %s; a key that exists stays where it is until it is rotated\n", newRule)
	}
	return err
}

// NewScopedKey returns a new scoped signing key, which is wiped when the space is closed.
func (s *Space) NewScopedKey(name string) (nkeys.KeyPair, string, error) {
	a, err := s.Agent()
	if err != nil {
		return nil, "", err
	}
	key, public, err := a.Draw(keydir.ForSigning, "the new signing key of "+name+" in space "+s.Name, s.Env.Rand)
	if err == nil {
		s.newKeys = append(s.newKeys, key)
	}
	return key, public, err
}

// reserveAgentKeys fails unless the ssh-agent, if one is used, has the keys for a new account.
func reserveAgentKeys(s *Space, spec keydir.AccountSpec) error {
	a, err := s.Agent()
	if err != nil {
		return err
	}
	return a.ReserveAccount(spec)
}

// rehearse plans a first provisioning without making the directory, and returns the error that the planning would end with.
func rehearse(env *Env, req Request) error {
	usesAgent := !env.offer.Empty() // making the directory uses up a key of the ssh-agent
	makesDir := !req.PlanOnly && req.Server == "" && record.IsVacant(req.Dir)
	if !usesAgent || !makesDir || env.batch != nil {
		return nil
	}
	silent := *env
	silent.Notes = io.Discard
	req.PlanOnly = true
	dry, err := Open(&silent, req, ToProvision)
	if err != nil {
		return err
	}
	defer dry.Close()
	_, err = Provision(dry)
	return err
}
