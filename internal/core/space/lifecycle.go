package space

import (
	"fmt"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
)

// Names of the contract's lifecycles that cotalctl has a command for.
const (
	Principal = "principal" // one combination of owner, actor, uid and role
	Endpoint  = "endpoint"  // an endpoint with one instance
	Instance  = "instance"  // an instance without its endpoint
)

// ProvisionHolder plans the durables and KV entries of one user of a lifecycle. It refuses a user for which no credential could be minted.
// Changes returned by earlier calls become invalid.
func (s *Space) ProvisionHolder(lifecycle string, params Params) (*Change, error) {
	s.session.CloseHolders()
	in, err := s.holder(lifecycle, params)
	if err != nil {
		return nil, err
	}
	if err := s.mintable(lifecycle, in); err != nil {
		return nil, err
	}
	return s.ProvisionInput(lifecycle, in)
}

// ProvisionInput is ProvisionHolder for parameters that are already parsed.
func (s *Space) ProvisionInput(lifecycle string, in compile.Input) (*Change, error) {
	if err := s.restoreMemory(); err != nil {
		return nil, err
	}
	plan, err := s.session.PlanLifecycle(s.env.Context, lifecycle, in)
	if err == nil {
		err = s.noteMemory(plan, memoryOfHolder)
	}
	return s.change(plan, credential.BadInput(err))
}

// RemoveHolder plans to remove one user's durables and KV entries, and nothing else. It works even if minting would refuse the user.
func (s *Space) RemoveHolder(lifecycle string, params Params) (*Change, error) {
	in, err := s.holder(lifecycle, params)
	if err != nil {
		return nil, err
	}
	if err := s.restoreMemory(); err != nil {
		return nil, err
	}
	plan, err := s.session.PlanRemoval(s.env.Context, lifecycle, in)
	return s.change(plan, credential.BadInput(err))
}

// KeepsRecords reports whether a lifecycle writes KV entries. These prevent a removed user from being provisioned again.
func (s *Space) KeepsRecords(lifecycle string) bool {
	return len(s.contract.Lifecycles[lifecycle].Records) > 0
}

// holder reads and checks the parameters of the user that a lifecycle is provisioned for.
func (s *Space) holder(lifecycle string, params Params) (compile.Input, error) {
	if err := s.servers.checkStreamsAreLocal(); err != nil {
		return compile.Input{}, err
	}
	decl, ok := s.contract.Lifecycles[lifecycle]
	if !ok {
		return compile.Input{}, exit.Failed(fmt.Errorf("contract %s declares no lifecycle %q", s.contract.Name, lifecycle), "")
	}
	profile := s.contract.Profiles[decl.Profile]
	in, err := params.Input(profile, s.name)
	if err != nil {
		return in, err
	}
	if name := contract.KeyParam(profile); name != "" {
		if key, _ := in.Values[name].(string); !nkeys.IsValidPublicUserKey(key) {
			return in, exit.Usage(fmt.Errorf("parameter %s is missing, or is not a public user key", name),
				"add --set "+name+"=KEY, with the key that cotalctl mint printed")
		}
	}
	_, err = credential.NewScope(s.contract, s.topology, profile, in)
	if err == nil && s.info.Plane && lifecycle == Principal && s.req.AskPlane != nil {
		err = s.req.AskPlane(in.Values)
	}
	return in, err
}

// mintable fails if compile or mint would reject the holder's parameters.
func (s *Space) mintable(lifecycle string, in compile.Input) error {
	profile := s.contract.Profiles[s.contract.Lifecycles[lifecycle].Profile]
	scope, err := credential.NewScope(s.contract, s.topology, profile, in)
	if err != nil {
		return err
	}
	o := credential.Order{Contract: s.contract, Topology: s.topology, Profile: profile, Judge: s.env.judge}
	_, err = o.Granted(scope, compile.Accounts(s.contract, s.topology, profile))
	return err
}
