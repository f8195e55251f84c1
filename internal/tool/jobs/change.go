package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/effect"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/revoke"
	"github.com/cotalctl/cotalctl/internal/core/signer"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/core/transfer"
	"github.com/cotalctl/cotalctl/internal/tool/secrets"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

// Outcome is a plan, and what became of it.
type Outcome struct {
	*provision.Plan
	Applied bool     `json:"applied"`
	Servers []string `json:"servers"` // servers that got the change; empty if only the directory changed

	// What provision space does to access and to messages, as in the plan of apply.
	Items   []apply.Item    `json:"items,omitempty"`
	Reissue []apply.Reissue `json:"reissue,omitempty"`
}

// Changer says how far a change of a space may go.
type Changer struct {
	Context  context.Context
	PlanOnly bool
	Offline  bool
	Consent  apply.Consent
	Replace  bool                // provision a contract although its checkout is old
	Show     func(Outcome) error // is called once, unless applying fails
}

// CarryOut applies a change, unless only the plan is wanted or it is refused.
func (c Changer) CarryOut(change *space.Change) error { return c.drive(change, false) }

// Repair is CarryOut for a change that repairs drift from the contract. If only the plan is wanted, drift is a refusal.
func (c Changer) Repair(change *space.Change) error {
	err := c.drive(change, true)
	inForce := !c.PlanOnly || change.Plan.Pending() == 0
	if err == nil && inForce && change.Lagging != nil {
		return change.Lagging()
	}
	return err
}

func (c Changer) drive(change *space.Change, repairs bool) error {
	show := func(applied bool, servers ...string) error {
		return c.Show(Outcome{change.Plan, applied, append([]string{}, servers...), change.Assessed.Items, change.Assessed.Reissue})
	}
	err := change.Drive(apply.Flags{Plan: c.PlanOnly, Consent: c.Consent}, repairs, func() error { return show(false) })
	if err != nil || c.PlanOnly {
		return err
	}
	if c.Offline && change.Plan.Pending() > 0 { // the output is this run's only effect
		if err := effect.Before(c.Context); err != nil {
			return err
		}
	}
	if err := show(true, change.Reached()...); err != nil || change.Missed == nil {
		return err
	}
	return change.Missed()
}

// Provision creates or repairs a space. With adopt it only makes an outdated copy of the directory the current one.
func (c Changer) Provision(env *space.Env, w *workspace.Workspace, req space.Request, adopt bool) (*space.Change, error) {
	req.PlanOnly, req.Shared = c.PlanOnly, w.State != nil
	purpose := space.ToProvision
	if adopt {
		purpose = space.ToAdopt
	}
	s, err := space.Open(env, req, purpose)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	plan := func() (*space.Change, error) { return c.Provisioning(env, s) }
	if adopt {
		plan = func() (*space.Change, error) { return transfer.Adopt(s) }
	}
	change, err := plan()
	if err != nil {
		return nil, err
	}
	return change, c.Repair(change)
}

// Revocation says whom to revoke.
type Revocation struct {
	User     string // as for [revoke.User], or another program's signing key
	Account  string
	Outdated bool // instead of a user, all credentials that have more than the contract gives
}

// Revoke shuts users out, and removes their Secrets. It acts on the servers that answer, and then reports the missing ones.
func (c Changer) Revoke(env *space.Env, w *workspace.Workspace, req space.Request, r Revocation) error {
	req.PlanOnly, req.Detached = c.PlanOnly, w.State.Detached()
	s, err := space.Open(env, req, space.ToRevoke)
	if err != nil {
		return err
	}
	defer s.Close()
	var change *space.Change
	switch {
	case r.Outdated:
		change, err = revoke.Overprivileged(s)
	case nkeys.IsValidPublicAccountKey(r.User):
		change, err = revoke.SigningKey(s, r.User, r.Account)
	default:
		change, err = revoke.User(s, r.User, r.Account)
	}
	if err == nil {
		err = c.CarryOut(change)
	}
	_, unsigned := errors.AsType[*signer.AgentError](err)
	switch {
	case unsigned:
		return fmt.Errorf("the user is not locked out yet: %w", err)
	case err != nil || c.PlanOnly:
		return err
	case c.Offline:
		return s.MissedServers()
	}
	return cmp.Or(s.MissedServers(), secrets.Prune(c.Context, req.Dir))
}
