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

// calloutRollout is a run of callout provision against a directory.
type calloutRollout struct {
	*space.AccountUpdate
	want    calloutsetup.Request
	plan    *calloutsetup.Plan
	callout *calloutsetup.Operator
	admin   bool // the key for cotalctl login must be made
}

// PlanCallout implements calloutsetup.Target.
func (t Target) PlanCallout(req calloutsetup.Request) (calloutsetup.Rollout, error) {
	if rec, err := record.Read(t.Dir, req.Space); err != nil {
		return nil, err
	} else if rec.Contract == "" {
		return nil, exit.Refused(fmt.Errorf("%s has no space %s", show.Path(t.Dir), req.Space),
			"make it with cotalctl apply or cotalctl provision space, or name the target with --dir, --nsc or --conf")
	}
	env, asked := space.OfTarget(t.Dir, req.Request)
	asked.Name = req.Space
	s, err := space.Open(env, asked, space.ToSetUpCallout)
	if err != nil {
		return nil, err
	}
	r := &calloutRollout{AccountUpdate: &space.AccountUpdate{Space: s}, want: req, plan: calloutsetup.NewPlan(s.Name, show.Path(t.Dir))}
	if err := target.InTurn(r.check, r.planKeys, r.planAccounts, r.planAdmin, r.planConfig); err != nil {
		s.Close()
		return nil, err
	}
	return r, nil
}

// Plan implements calloutsetup.Rollout.
func (r *calloutRollout) Plan() *calloutsetup.Plan { return r.plan }

// check compares the rules with the space.
func (r *calloutRollout) check() error {
	if r.want.Policy.Name != r.Contract.Name || r.want.Topology.Name != r.Topology.Name {
		return exit.Refused(fmt.Errorf("space %s has contract %s in topology %s, but the rules use %s in %s", r.Name,
			r.Contract.Name, r.Topology.Name, r.want.Policy.Name, r.want.Topology.Name), "name those of the space with --contract and --topology")
	}
	for _, name := range r.want.Accounts {
		if !slices.Contains(r.Topology.Accounts, name) {
			return exit.Refused(fmt.Errorf("space %s has no account %s yet", r.Name, name), "apply the policy first")
		}
	}
	r.Info.Callout = true
	return r.CheckCalloutName()
}

func (r *calloutRollout) planKeys() (err error) {
	had := calloutsetup.Stored{Accounts: map[string]*jwt.AccountClaims{}}
	if had.Record, err = r.Dir.Callout(r.Name); err != nil {
		return err
	}
	for _, name := range r.Topology.Accounts {
		a, err := r.Account(name)
		if err != nil {
			return err
		}
		had.Accounts[name] = a.Claims
	}
	if a, err := r.Dir.Account(r.Name, keydir.CalloutAccount); err == nil {
		had.Callout = a.Claims
	} else if !errors.Is(err, keydir.ErrNotFound) {
		return err
	}
	r.callout, err = calloutsetup.ForOperator(r.want, r.plan, had)
	return err
}

// spec returns the spec of an account. In the contract's accounts it changes only the service's signing key.
func (r *calloutRollout) spec(name string) keydir.AccountSpec {
	spec, own := r.AccountSpec(name), name == keydir.CalloutAccount
	spec.Keep = !own
	spec.Claims = func(c *jwt.AccountClaims) {
		c.SigningKeys.Remove(r.callout.Record.Retired...)
		if own {
			c.SigningKeys.Add(r.callout.Issuer())
			r.callout.Delegate(c)
		} else if key := r.callout.Record.Signers[name]; key != "" {
			c.SigningKeys.Add(key)
		}
	}
	return spec
}

func (r *calloutRollout) planAccounts() error {
	for _, name := range append(slices.Clone(r.Topology.Accounts), keydir.CalloutAccount) {
		acc := space.AccountState{Name: name, Spec: r.spec(name)}
		switch err := r.Inspect(&acc); {
		case err != nil:
			return err
		case acc.Change == keydir.Create:
			r.plan.Change("+ account %s: holds only the service and the sentinel", name)
		case acc.Change == keydir.Update:
			r.plan.Change("~ account %s: trusts the service's current keys", name)
		case acc.NotPushed:
			r.plan.Change("~ account %s: needs a push", name)
		}
		r.Accounts = append(r.Accounts, acc)
	}
	return nil
}

func (r *calloutRollout) planConfig() error {
	_, owner, err := r.Dir.DefaultSentinel()
	switch {
	case err != nil || !r.want.MQTT:
	case owner != "" && owner != r.Name:
		return exit.Refused(fmt.Errorf("MQTT logins need default_sentinel, but a server has only one and space %s uses it", owner),
			"take the MQTT profiles out of the rules of one space")
	case r.Servers.Broker == nil || r.want.Offline:
		r.plan.Note("MQTT logins work only on a server that has loaded default_sentinel: restart broker run, or use broker config again")
	}
	return err
}

// Apply implements calloutsetup.Rollout. If the callout's account is new, it first creates it empty, since the service's files refer to it.
func (r *calloutRollout) Apply() error {
	if own := r.Accounts[len(r.Accounts)-1]; own.Change == keydir.Create {
		own.Spec.Claims = nil
		if err := r.Ensure(own.Spec); err != nil {
			return err
		}
	}
	key, account, err := r.Dir.SigningKey(r.Name, keydir.CalloutAccount)
	if err != nil {
		return err
	}
	defer key.Wipe()
	record := func(c keydir.Callout) error { return r.Dir.WriteCallout(r.Name, c) }
	return r.callout.Commit(account.Public, key, record, func() error { return target.InTurn(r.WriteRecord, r.writeAdmin, r.SyncAccounts, r.Servers.Record) })
}

// Conclude implements calloutsetup.Rollout.
func (r *calloutRollout) Conclude() error {
	if !r.Request.PlanOnly {
		if err := target.InTurn(r.Servers.PushAndVerify, r.Servers.Record); err != nil {
			return err
		}
	}
	r.plan.Servers = append(r.plan.Servers, r.Servers.Reached()...)
	return r.MissedServers()
}

func (r *calloutRollout) planAdmin() (err error) {
	if !r.want.Admin {
		return nil
	}
	if r.admin, err = r.LacksAdmin(); r.admin {
		r.plan.Change("+ key in the system account, with which cotalctl login lists and drops connections")
	}
	return err
}

func (r *calloutRollout) writeAdmin() error {
	if !r.admin {
		return nil
	}
	return r.AddAdmin()
}
