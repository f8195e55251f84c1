package space

import (
	"errors"
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// AccountPlan says how the accounts of a space, in the directory and on the servers, differ from their specs.
type AccountPlan struct {
	Accounts []AccountState
	Edit     AccountEdit // the edit that [PlanAccounts] has got
	space    *Space
}

// NewAccountPlan returns the plan for accounts that the caller has inspected.
func NewAccountPlan(s *Space, inspected ...AccountState) *AccountPlan {
	return &AccountPlan{Accounts: inspected, space: s}
}

// PlanAccounts inspects every account of the space for an edit.
func PlanAccounts(s *Space, edit AccountEdit) (*AccountPlan, error) {
	if err := s.CheckCalloutName(); err != nil {
		return nil, err
	}
	specs := NewSpecBuilder(s.Env, s.Loaded, edit)
	scoped := scopedByAccount(s.Info)
	maxJWT := s.Servers.MaxPayload()
	var all []AccountState
	for _, name := range s.Topology.Accounts {
		spec := specs.Spec(name)
		spec.MaxJWT = maxJWT
		acc, err := InspectAccount(s, name, spec)
		if err == nil && acc.Change == keydir.Create {
			err = reserveAgentKeys(s, spec.AccountSpec)
		}
		if err != nil {
			return nil, err
		}
		acc.Scoped = scoped[name]
		all = append(all, acc)
	}
	callout, err := InspectCallout(s, edit.Adopt)
	return &AccountPlan{Accounts: append(all, callout...), Edit: edit, space: s}, err
}

// Actions returns one plan action for each account. An account that no server knows needs a push, even if it does not change.
func (p *AccountPlan) Actions() []provision.Action {
	return slice.Map(p.Accounts, func(acc AccountState) provision.Action {
		a := acc.Action(p.space.Loaded)
		if acc.unknown && a.Action == provision.None {
			a.Action = provision.Update
			a.Diff = []string{"broker: none → the directory's JWT"}
		}
		return a
	})
}

// WithoutStores names the accounts that need not be asked for their stores: the accounts that no server knows, or all accounts if
// neither the servers nor the contract use JetStream.
func (p *AccountPlan) WithoutStores() []string {
	s := p.space
	found := s.Servers.Primary.Census
	hasJetStream := func(server *census.Server) bool { return server.JetStream }
	serversLackJetStream := found != nil && !slices.ContainsFunc(found.Servers, hasJetStream)
	if serversLackJetStream && len(s.Contract.Resources) == 0 {
		return s.Topology.Accounts
	}
	unknown := slice.Filter(p.Accounts, func(acc AccountState) bool { return acc.unknown })
	return slice.Map(unknown, func(acc AccountState) string { return acc.Name })
}

// CatchUp calls push, and returns a new plan, if the servers would reject the credentials that inspect the streams. They do so for an
// account that was deleted from them, that lacks a rotated signing key, or that a retired operator key has signed. Otherwise it returns p.
func (p *AccountPlan) CatchUp(push func() error) (*AccountPlan, error) {
	s := p.space
	rejected := func(acc AccountState) bool {
		serverJWTs := acc.Spec.Held
		distrusted := slices.ContainsFunc(serverJWTs, s.Servers.Primary.Distrusts)
		deleted := acc.deleted && !s.Request.PlanOnly // in a plan, accountActions reports a deleted account
		return acc.lacksSigningKey() || distrusted || deleted
	}
	if !slices.ContainsFunc(p.Accounts, rejected) {
		return p, nil
	}
	if s.Request.PlanOnly {
		return nil, exit.Refused(fmt.Errorf("the servers do not have the new signing key of space %s yet, so its streams cannot be inspected",
			s.Name), "run it without --plan, which pushes the key first")
	}
	if err := push(); err != nil {
		return nil, err
	}
	return PlanAccounts(s, p.Edit)
}

// Revise raises the revision of the first account. Another copy of the directory then notices a change that no account shows, such as a
// change of the listed users or of the contract. Revise does nothing if the servers could not get the new JWT.
func (p *AccountPlan) Revise() error {
	s := p.space
	cannotPush := s.Request.Offline || s.Servers.Primary.TakesNoPush()
	if !s.Provisioned() || cannotPush {
		return nil
	}
	spec := p.Accounts[0].Spec
	spec.Revise = true
	return WriteAccounts(s, spec)
}

// Write stores the JWT of each account in the directory. It makes two passes, because an import needs an activation JWT from the exporting
// account, which the first pass may only just create or give a new key.
func (p *AccountPlan) Write() error {
	specs := slice.Map(p.Accounts, func(acc AccountState) Spec { return acc.Spec })
	return WriteAccounts(p.space, slices.Concat(specs, specs)...)
}

// Sync stores the accounts and server.conf, and returns once the servers enforce the accounts.
func (p *AccountPlan) Sync() error {
	s := p.space
	return target.InTurn(p.Write, s.WriteConfig, s.Servers.PushAndVerify, s.Servers.CheckAdmitted)
}

// WriteAccounts stores a new JWT for each account that differs from its spec.
func WriteAccounts(s *Space, specs ...Spec) error {
	return s.Update(func(locked accounts.Locked) error {
		for _, spec := range specs {
			_, _, err := locked.Ensure(spec.AccountSpec)
			if err := errors.Join(err, spec.claimsError()); err != nil {
				return err
			}
		}
		return nil
	})
}
