package space

import (
	"fmt"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// ProvisionHolder plans the durables and KV entries that a lifecycle declares for one user, its holder. It refuses a user for whom no credential
// could be minted. The Changes that earlier calls have returned become invalid.
func ProvisionHolder(s *Space, lifecycle string, params record.Params) (*Change, error) {
	s.session.CloseHolders()
	in, err := holderInput(s, lifecycle, params)
	if err != nil {
		return nil, err
	}
	if err := Mintable(s.Env, s.Loaded, lifecycle, in); err != nil {
		return nil, err
	}
	return ProvisionInput(s, lifecycle, in)
}

// ProvisionInput is like [ProvisionHolder], for parameters that are already parsed and checked.
func ProvisionInput(s *Space, lifecycle string, in compile.Input) (*Change, error) {
	if err := s.recreateMemoryStores(); err != nil {
		return nil, err
	}
	plan, err := s.session.PlanLifecycle(s.Env.Context, lifecycle, in)
	if err == nil {
		err = noteMemoryStores(s, plan, memoryOfHolder)
	}
	return s.change(plan, credential.BadInput(err))
}

// RemoveHolder plans to remove one user's durables and KV entries, and nothing else. It works even if minting would refuse the user.
func RemoveHolder(s *Space, lifecycle string, params record.Params) (*Change, error) {
	in, err := holderInput(s, lifecycle, params)
	if err != nil {
		return nil, err
	}
	if err := s.recreateMemoryStores(); err != nil {
		return nil, err
	}
	plan, err := s.session.PlanRemoval(s.Env.Context, lifecycle, in)
	return s.change(plan, credential.BadInput(err))
}

// KeepsRecords reports whether a lifecycle writes KV entries. These prevent a removed user from being provisioned again.
func KeepsRecords(s record.Loaded, lifecycle string) bool {
	return len(s.Contract.Lifecycles[lifecycle].Records) > 0
}

// holderInput reads and checks the parameters of the user that a lifecycle is provisioned for.
func holderInput(s *Space, lifecycle string, params record.Params) (compile.Input, error) {
	decl, ok := s.Contract.Lifecycles[lifecycle]
	if !ok {
		return compile.Input{}, exit.Failed(fmt.Errorf("contract %s declares no lifecycle %q", s.Contract.Name, lifecycle), "")
	}
	profile := s.Contract.Profiles[decl.Profile]
	in, err := params.Input(profile, s.Name)
	if err != nil {
		return in, err
	}
	if name := contract.KeyParam(profile); name != "" {
		if key, _ := in.Values[name].(string); !nkeys.IsValidPublicUserKey(key) {
			return in, exit.Usage(fmt.Errorf("parameter %s is missing, or is not a public user key", name),
				"add --set "+name+"=KEY, with the key that cotalctl mint printed")
		}
	}
	_, err = credential.NewScope(s.Contract, s.Topology, profile, in)
	planeDecides := s.Info.Plane && lifecycle == record.Principal && s.Request.AskPlane != nil
	if err == nil && planeDecides {
		err = s.Request.AskPlane(in.Values)
	}
	return in, err
}

// Mintable fails if compile or mint would reject the holder's parameters.
func Mintable(env *Env, s record.Loaded, lifecycle string, in compile.Input) error {
	profile := s.Contract.Profiles[s.Contract.Lifecycles[lifecycle].Profile]
	scope, err := credential.NewScope(s.Contract, s.Topology, profile, in)
	if err != nil {
		return err
	}
	o := credential.Order{Contract: s.Contract, Topology: s.Topology, Profile: profile, Judge: env.judge}
	_, err = o.Granted(scope, compile.Accounts(s.Contract, s.Topology, profile))
	return err
}
