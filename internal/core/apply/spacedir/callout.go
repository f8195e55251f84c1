package spacedir

import (
	"errors"
	"fmt"
	"slices"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/apply/calloutsetup"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// calloutRollout is the plan of callout provision for a directory, which stays locked until Close.
type calloutRollout struct {
	space    *space.Space
	plan     *calloutsetup.Plan
	callout  *calloutsetup.Operator // the service's keys
	accounts []space.AccountState   // the contract's accounts, and last the callout's account
	addAdmin bool                   // the key for cotalctl login must be made
}

// PlanCallout implements [calloutsetup.Target].
func (t Target) PlanCallout(req calloutsetup.Request) (calloutsetup.Rollout, error) {
	if rec, err := record.Read(t.Dir, req.Space); err != nil {
		return nil, err
	} else if rec.Contract == "" {
		return nil, exit.Refused(fmt.Errorf("%s has no space %s", show.Path(t.Dir), req.Space),
			"make it with cotalctl apply or cotalctl provision space, or name the target with --dir, --nsc or --conf")
	}
	env, spaceReq := space.OfTarget(t.Dir, req.Request)
	spaceReq.Name = req.Space
	s, err := space.Open(env, spaceReq, space.ToSetUpCallout)
	if err != nil {
		return nil, err
	}
	r, err := planCallout(s, req, calloutsetup.NewPlan(s.Name, show.Path(t.Dir)))
	if err != nil {
		s.Close()
		return nil, err
	}
	return r, nil
}

func planCallout(s *space.Space, want calloutsetup.Request, plan *calloutsetup.Plan) (*calloutRollout, error) {
	s.Info.Callout = true
	if err := checkRules(s.Loaded, want); err != nil {
		return nil, err
	}
	callout, err := planCalloutKeys(s.Loaded, want, plan)
	if err != nil {
		return nil, err
	}
	inspected, err := planCalloutAccounts(s, callout, plan)
	if err != nil {
		return nil, err
	}
	addAdmin := false
	if want.Admin {
		if addAdmin, err = space.LacksAdmin(s); err != nil {
			return nil, err
		}
	}
	if addAdmin {
		plan.Change("+ key in the system account, with which cotalctl login lists and drops connections")
	}
	return &calloutRollout{space: s, plan: plan, callout: callout, accounts: inspected, addAdmin: addAdmin}, planSentinel(s, want, plan)
}

// Close implements [calloutsetup.Rollout].
func (r *calloutRollout) Close() { r.space.Close() }

// Plan implements [calloutsetup.Rollout].
func (r *calloutRollout) Plan() *calloutsetup.Plan { return r.plan }

// checkRules compares the rules of the logins file with the space.
func checkRules(s record.Loaded, want calloutsetup.Request) error {
	if want.Policy.Name != s.Contract.Name || want.Topology.Name != s.Topology.Name {
		return exit.Refused(fmt.Errorf("space %s has contract %s in topology %s, but the rules use %s in %s", s.Name,
			s.Contract.Name, s.Topology.Name, want.Policy.Name, want.Topology.Name), "name those of the space with --contract and --topology")
	}
	for _, name := range want.Accounts {
		if !slices.Contains(s.Topology.Accounts, name) {
			return exit.Refused(fmt.Errorf("space %s has no account %s yet", s.Name, name), "apply the policy first")
		}
	}
	return s.CheckCalloutName()
}

func planCalloutKeys(s record.Loaded, want calloutsetup.Request, plan *calloutsetup.Plan) (_ *calloutsetup.Operator, err error) {
	stored := calloutsetup.Stored{Accounts: map[string]*jwt.AccountClaims{}}
	if stored.Record, err = s.Dir.Callout(s.Name); err != nil {
		return nil, err
	}
	all, err := s.AccountsByName()
	if err != nil {
		return nil, err
	}
	for name, a := range all {
		stored.Accounts[name] = a.Claims
	}
	if a, err := s.Dir.Account(s.Name, keydir.CalloutAccount); err == nil {
		stored.Callout = a.Claims
	} else if !errors.Is(err, keydir.ErrNotFound) {
		return nil, err
	}
	return calloutsetup.ForOperator(want, plan, stored)
}

// calloutSpec returns the spec of an account. In the contract's accounts it changes only the service's signing key.
func calloutSpec(s *space.Space, callout *calloutsetup.Operator, name string) space.Spec {
	isCallout := name == keydir.CalloutAccount
	spec := space.NewSpecBuilder(s.Env, s.Loaded, space.AccountEdit{}).Spec(name)
	spec.MayBeNew = isCallout
	spec.Keep = !isCallout // leave the other claims as the directory last wrote them
	spec.Claims = func(c *jwt.AccountClaims) {
		c.SigningKeys.Remove(callout.Record.Retired...)
		if isCallout {
			c.SigningKeys.Add(callout.Issuer())
			callout.Delegate(c) // makes the servers hand this account's logins to the service
		} else if key := callout.Record.Signers[name]; key != "" {
			c.SigningKeys.Add(key)
		}
	}
	return spec
}

func planCalloutAccounts(s *space.Space, callout *calloutsetup.Operator, plan *calloutsetup.Plan) (all []space.AccountState, err error) {
	for _, name := range append(slices.Clone(s.Topology.Accounts), keydir.CalloutAccount) {
		acc, err := space.InspectAccount(s, name, calloutSpec(s, callout, name))
		switch {
		case err != nil:
			return nil, err
		case acc.Change == keydir.Create:
			plan.Change("+ account %s: holds only the service and the sentinel", name)
		case acc.Change == keydir.Update:
			plan.Change("~ account %s: trusts the service's current keys", name)
		case acc.NotPushed:
			plan.Change("~ account %s: needs a push", name)
		}
		all = append(all, acc)
	}
	return all, nil
}

// planSentinel checks that the space can have the server's default_sentinel, which MQTT logins need.
func planSentinel(s *space.Space, want calloutsetup.Request, plan *calloutsetup.Plan) error {
	_, owner, err := s.Dir.DefaultSentinel()
	switch {
	case err != nil || !want.MQTT: // err is returned below; only MQTT logins need the setting
	case owner != "" && owner != s.Name:
		return exit.Refused(fmt.Errorf("MQTT logins need default_sentinel, but a server has only one and space %s uses it", owner),
			"take the MQTT profiles out of the rules of one space")
	case s.Servers.Broker == nil || want.Offline: // servers other than the embedded one must load the setting
		plan.Note("MQTT logins work only on a server that has loaded default_sentinel: restart broker run, or use broker config again")
	}
	return err
}

// Apply implements [calloutsetup.Rollout]. It first creates a new callout account empty, because the service's files refer to that account.
func (r *calloutRollout) Apply() error {
	s := r.space
	if calloutAccount := r.accounts[len(r.accounts)-1]; calloutAccount.Change == keydir.Create {
		calloutAccount.Spec.Claims = nil
		if err := space.WriteAccounts(s, calloutAccount.Spec); err != nil {
			return err
		}
	}
	key, account, err := s.Dir.SigningKey(s.Name, keydir.CalloutAccount)
	if err != nil {
		return err
	}
	defer key.Wipe()
	store := func(c keydir.Callout) error { return s.Dir.WriteCallout(s.Name, c) }
	push := space.NewAccountPlan(s, r.accounts...).Sync
	// Commit writes the service's files, then calls store, and then the last function, which stores and pushes the accounts.
	return r.callout.Commit(account.Public, key, store, func() error { return target.InTurn(s.WriteRecord, r.writeAdmin, push, s.Servers.Record) })
}

// Conclude implements [calloutsetup.Rollout]. Unless the request is PlanOnly, it pushes the accounts. It fails if a server was missed.
func (r *calloutRollout) Conclude() error {
	s := r.space
	if !s.Request.PlanOnly {
		if err := target.InTurn(s.Servers.PushAndVerify, s.Servers.Record); err != nil {
			return err
		}
	}
	r.plan.Servers = append(r.plan.Servers, s.Servers.Reached()...)
	return s.MissedServers()
}

func (r *calloutRollout) writeAdmin() error {
	if !r.addAdmin {
		return nil
	}
	return space.AddAdmin(r.space)
}
