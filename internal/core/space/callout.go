package space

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
)

// calloutRollout is a run of callout provision against a directory.
type calloutRollout struct {
	*accountUpdate
	want    calloutsetup.Request
	plan    *calloutsetup.Plan
	callout *calloutsetup.Operator
	admin   bool // the key for cotalctl login must be made
}

// PlanCallout implements calloutsetup.Target.
func (t Target) PlanCallout(req calloutsetup.Request) (calloutsetup.Rollout, error) {
	if rec, err := Recorded(t.Dir, req.Space); err != nil {
		return nil, err
	} else if rec.Contract == "" {
		return nil, exit.Refused(fmt.Errorf("%s has no space %s", show.Path(t.Dir), req.Space),
			"make it with cotalctl apply or cotalctl provision space, or name the target with --dir, --nsc or --conf")
	}
	env, asked := t.request(req.Request)
	asked.Name = req.Space
	s, err := Open(env, asked, toSetUpCallout)
	if err != nil {
		return nil, err
	}
	r := &calloutRollout{accountUpdate: &accountUpdate{Space: s}, want: req, plan: calloutsetup.NewPlan(s.name, show.Path(t.Dir))}
	v := &s.servers
	if err := target.InTurn(r.check, v.checkTrustReachesServers, v.checkAccess, v.linkAll, r.planKeys, r.planAccounts, r.planAdmin, r.planConfig); err != nil {
		s.Close()
		return nil, err
	}
	return r, nil
}

// Plan implements calloutsetup.Rollout.
func (r *calloutRollout) Plan() *calloutsetup.Plan { return r.plan }

// check compares the rules with the space.
func (r *calloutRollout) check() error {
	if r.want.Policy.Name != r.contract.Name || r.want.Topology.Name != r.topology.Name {
		return exit.Refused(fmt.Errorf("space %s has contract %s in topology %s, but the rules use %s in %s", r.name,
			r.contract.Name, r.topology.Name, r.want.Policy.Name, r.want.Topology.Name), "name those of the space with --contract and --topology")
	}
	for _, name := range r.want.Accounts {
		if !slices.Contains(r.topology.Accounts, name) {
			return exit.Refused(fmt.Errorf("space %s has no account %s yet", r.name, name), "apply the policy first")
		}
	}
	r.info.Callout = true
	return r.checkCalloutName()
}

// checkCalloutName refuses a contract that has an account with the name of the callout's account.
func (s *Space) checkCalloutName() error {
	if s.info.Callout && slices.Contains(s.topology.Accounts, keydir.CalloutAccount) {
		return exit.Refused(fmt.Errorf("the callout of space %s needs the account name %s", s.name, keydir.CalloutAccount),
			"give the contract's account another name")
	}
	return nil
}

func (r *calloutRollout) planKeys() (err error) {
	had := calloutsetup.Stored{Accounts: map[string]*jwt.AccountClaims{}}
	if had.Record, err = r.dir.Callout(r.name); err != nil {
		return err
	}
	for _, name := range r.topology.Accounts {
		a, err := r.account(name)
		if err != nil {
			return err
		}
		had.Accounts[name] = a.Claims
	}
	if a, err := r.dir.Account(r.name, keydir.CalloutAccount); err == nil {
		had.Callout = a.Claims
	} else if !errors.Is(err, keydir.ErrNotFound) {
		return err
	}
	r.callout, err = calloutsetup.ForOperator(r.want, r.plan, had)
	return err
}

// spec returns the spec of an account. In the contract's accounts it changes only the service's signing key.
func (r *calloutRollout) spec(name string) keydir.AccountSpec {
	spec, own := r.accountSpec(name), name == keydir.CalloutAccount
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
	for _, name := range append(slices.Clone(r.topology.Accounts), keydir.CalloutAccount) {
		acc := accountState{name: name, spec: r.spec(name)}
		switch err := r.inspect(&acc); {
		case err != nil:
			return err
		case acc.change == keydir.Create:
			r.plan.Change("+ account %s: holds only the service and the sentinel", name)
		case acc.change == keydir.Update:
			r.plan.Change("~ account %s: trusts the service's current keys", name)
		case acc.stale:
			r.plan.Change("~ account %s: needs a push", name)
		}
		r.accounts = append(r.accounts, acc)
	}
	return nil
}

func (r *calloutRollout) planConfig() error {
	_, owner, err := r.dir.DefaultSentinel()
	switch {
	case err != nil || !r.want.MQTT:
	case owner != "" && owner != r.name:
		return exit.Refused(fmt.Errorf("MQTT logins need default_sentinel, but a server has only one and space %s uses it", owner),
			"take the MQTT profiles out of the rules of one space")
	case r.servers.broker == nil || r.want.Offline:
		r.plan.Note("MQTT logins work only on a server that has loaded default_sentinel: restart broker run, or use broker config again")
	}
	return err
}

// Apply implements calloutsetup.Rollout. If the callout's account is new, it first creates it empty, since the service's files refer to it.
func (r *calloutRollout) Apply() error {
	if own := r.accounts[len(r.accounts)-1]; own.change == keydir.Create {
		own.spec.Claims = nil
		if err := r.ensure(own.spec); err != nil {
			return err
		}
	}
	key, account, err := r.dir.SigningKey(r.name, keydir.CalloutAccount)
	if err != nil {
		return err
	}
	defer key.Wipe()
	record := func(c keydir.Callout) error { return r.dir.WriteCallout(r.name, c) }
	return r.callout.Commit(account.Public, key, record, func() error { return target.InTurn(r.writeRecord, r.writeAdmin, r.syncAccounts, r.servers.record) })
}

// Conclude implements calloutsetup.Rollout.
func (r *calloutRollout) Conclude() error {
	if !r.req.PlanOnly {
		if err := target.InTurn(r.servers.converge, r.servers.record); err != nil {
			return err
		}
	}
	r.plan.Servers = append(r.plan.Servers, r.servers.told()...)
	return r.Unproven()
}
