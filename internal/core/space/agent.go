package space

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/signer"
	"github.com/cotalctl/cotalctl/internal/core/space/backup"
)

// agent returns the source of the space's new keys.
func (s *Space) agent() (*keydir.Agent, error) {
	if s.dir != nil {
		return keydir.AgentOf(s.dir)
	}
	if s.planned == nil {
		s.planned = keydir.NewAgent(s.env.offer)
	}
	_, err := s.planned.Reserve(keydir.ForOperator, keydir.OperatorPurpose)
	return s.planned, err
}

// acceptAgent hands the command's keys to the locked directory.
func (s *Space) acceptAgent() error {
	news, err := keydir.Accept(s.dir, s.env.offer, s.req.PlanOnly)
	if news != "" && err == nil {
		fmt.Fprintf(s.env.Notes, "cotalctl: note: %s; a key that exists stays where it is until it is rotated\n", news)
	}
	return err
}

// drawScoped returns a new scoped signing key, which is wiped when the space is closed.
func (s *Space) drawScoped(name string) (nkeys.KeyPair, string, error) {
	a, err := s.agent()
	if err != nil {
		return nil, "", err
	}
	key, public, err := a.Draw(keydir.ForSigning, "the new signing key of "+name+" in space "+s.name, s.env.Rand)
	if err == nil {
		s.drawn = append(s.drawn, key)
	}
	return key, public, err
}

// reserveAccount fails unless the agent has the keys for a new account.
func (s *Space) reserveAccount(spec keydir.AccountSpec) error {
	a, err := s.agent()
	if err != nil {
		return err
	}
	return a.ReserveAccount(spec)
}

// checkSigner refuses a new account that the operator's key cannot sign. The other accounts were checked by their true size.
func (r *Rollout) checkSigner() error {
	s := r.s
	if !slices.ContainsFunc(s.accounts, func(acc accountState) bool { return acc.change == keydir.Create }) {
		return nil
	}
	sizes, err := jwtplan.Sizes(s.contract)
	if err != nil {
		return err
	}
	for _, acc := range s.accounts {
		if acc.change != keydir.Create {
			continue
		}
		if err := s.checkNewSize(s.accountLabel(acc.name), sizes[acc.name]); err != nil {
			return err
		}
	}
	return nil
}

func (s *Space) checkNewSize(account string, size int) error {
	if s.dir != nil {
		return s.dir.CheckSigner(account, size, 0)
	}
	a, err := s.agent()
	if err != nil {
		return err
	}
	if key, err := a.Reserve(keydir.ForOperator, keydir.OperatorPurpose); key == nil {
		return err
	}
	return a.CheckSize(account, size, 0)
}

// inAgent is the end of a plan's line about a new key, which is nil for a file.
func inAgent(key *signer.Key) string {
	if key == nil {
		return ""
	}
	return ", in the ssh-agent as " + key.Fingerprint()
}

// keysInAgent lists the keys of the operator and of the space's accounts whose seeds the directory does not have.
func (s *Space) keysInAgent() (found []backup.AgentKey, err error) {
	note := func(role, public string) {
		key, failed := keydir.AgentKey(s.dir, public)
		if err = errors.Join(err, failed); key != nil {
			found = append(found, backup.AgentKey{Role: role, Key: public, Fingerprint: key.Fingerprint()})
		}
	}
	own, err := s.writer().InOrder()
	note("the key of the operator", s.dir.SignerKey())
	for _, a := range own {
		note("the key of account "+a.Name, a.Public)
		for _, public := range sorted.Keys(a.Claims.SigningKeys) {
			role := "a signing key of account " + a.Name
			if scope := jwtplan.ScopeIn(a.Claims, public); scope != nil {
				role = "the signing key of " + scope.Role
			}
			note(role, public)
		}
	}
	return found, err
}

// needsRehearsal reports whether a first run must be planned before its directory is made. Making it uses up a key of the agent.
func needsRehearsal(offer keydir.Offer, planOnly bool, server, dir string) bool {
	return !offer.Empty() && !planOnly && server == "" && isVacant(dir)
}

// rehearse plans a first provisioning, and returns what refuses it.
func (s *Space) rehearse() error {
	if !needsRehearsal(s.env.offer, s.req.PlanOnly, s.req.Server, s.req.Dir) || s.env.batch != nil {
		return nil
	}
	env, req := *s.env, s.req
	env.Notes, req.PlanOnly = io.Discard, true
	dry, err := Open(&env, req, ToProvision)
	if err != nil {
		return err
	}
	defer dry.Close()
	_, err = dry.Provision()
	return err
}

// rehearse plans a first apply, and returns what refuses it.
func (t Target) rehearse(req target.Request) error {
	if !needsRehearsal(t.Agent, req.PlanOnly, req.Server, t.Dir) {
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
