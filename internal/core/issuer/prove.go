package issuer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// Lister returns the connections of an account on all servers, with their users and tags.
type Lister func(ctx context.Context, account string, subscriptions bool) ([]census.Connection, error)

// ErrNoLogin is the error of a [Lister] that has no login with which to ask.
var ErrNoLogin = errors.New("there is no login with which to list connections")

// On returns the Lister for some links.
func On(links []*accounts.Link) Lister {
	return func(ctx context.Context, account string, subscriptions bool) (all []census.Connection, err error) {
		for _, l := range links {
			if l.Doctor == nil {
				return nil, ErrNoLogin
			}
			found, err := l.Connections(ctx, account, subscriptions)
			if err != nil {
				return nil, connect.Explained("ask which policy the callout serves", err)
			}
			all = append(all, found...)
		}
		return all, nil
	}
}

// Await compares the instances until none lags, for at most limit. It also waits for a plane that has left to start on a new contract.
func (e Expected) Await(ctx context.Context, list Lister, limit time.Duration) (r Result, err error) {
	errBehind := errors.New("behind")
	lagged := false
	err = retry.For(ctx, limit, 250*time.Millisecond, func() (again bool, err error) {
		conns, err := list(ctx, e.Callout, true)
		r = e.Compare(conns)
		if err != nil && len(r.Of(Lags)) == 0 {
			return !errors.Is(err, ErrNoLogin), err
		}
		if e.Unlock != nil {
			e.Unlock()
		}
		starting := r.Takers == 0 || r.Mute()
		if len(r.Of(Lags)) > 0 || lagged && e.Plane && starting {
			lagged = true
			return true, errBehind
		}
		return false, nil
	})
	switch {
	case errors.Is(err, ErrNoLogin):
		return Result{Findings: []Finding{{Kind: Unchecked, Object: "callout", Text: "the callout is not checked: " + err.Error(),
			Hint: cmp.Or(exit.Advice(err), "run cotalctl doctor")}}}, nil
	case errors.Is(err, errBehind):
		if r.Instances == 0 {
			r.Findings = []Finding{{Kind: Lags, Object: "plane", Text: "the plane has stopped, and is not back", Hint: "its log says why"}}
		}
		return r, nil
	}
	return r, err
}

// Inspect is [Expected.Await] and then [Expected.Sessions].
func (e Expected) Inspect(ctx context.Context, list Lister, limit time.Duration, narrowed []string) (Result, error) {
	r, err := e.Await(ctx, list, limit)
	if err != nil {
		return r, err
	}
	var conns []census.Connection
	for _, account := range e.Accounts {
		found, err := list(ctx, account, false)
		if err != nil {
			r.Findings = slice.AppendNew(r.Findings, Finding{Kind: Unchecked, Object: "callout",
				Text: "not all open logins are checked: " + err.Error(), Hint: "cotalctl login list shows them"})
		}
		conns = append(conns, found...)
	}
	r.Findings = append(r.Findings, e.Sessions(conns, narrowed)...)
	return r, ctx.Err()
}

// Prove ends a run that has brought a contract into force in place of old, which may be nil. It fails while an instance lags. That one is
// down does not make the run fail: its next login gets the contract.
func (e Expected) Prove(ctx context.Context, list Lister, limit time.Duration, old *contract.Contract) ([]Finding, error) {
	e.changing = !e.checking
	what := "contract"
	if e.Policy {
		what = "policy"
	}
	defer retry.Announce(ctx, "the callout to load the "+what, limit)()
	var narrowed []string
	if old != nil {
		narrowed = Narrowed(old, e.Contract, e.Space, contract.DeclaredProfiles(old))
	}
	r, err := e.Inspect(ctx, list, limit, narrowed)
	found := slice.Filter(r.Findings, func(f Finding) bool { return f.Text != noInstance })
	switch behind := r.Of(Lags); {
	case err != nil:
	case len(behind) > 0:
		err = exit.Refused(fmt.Errorf("the %s is not in force for logins through the %s", what, behind[0].Object), behind[0].Hint)
	case r.Mute() && len(narrowed) > 0:
		err = exit.Refused(fmt.Errorf("the %s is applied, but new logins may still get what it has taken away", what), "upgrade callout serve, or the plane")
	}
	return found, err
}

// Conclude is [Expected.Prove] for a run of apply, and adds the findings to its plan. e needs only the accounts.
func (e Expected) Conclude(req target.Request, at target.State, plan *apply.Plan, old *contract.Contract, list Lister) error {
	e.Contract = req.Policy
	e.Space = req.Policy.Name
	e.Now = req.Now()
	e.checking = req.Checking
	limit := req.Timeout
	if req.PlanOnly {
		limit = 0
	}
	if !plan.Applied {
		old = nil
	}
	found, err := e.From(at).Prove(req.Context, list, limit, old)
	for _, f := range found {
		kind, name := apply.KindPolicy, plan.Policy
		if f.Session {
			kind, name = apply.KindProfile, f.Object
		}
		if f.Kind == Lags || f.Kind == Down && req.Checking {
			plan.Warn(apply.Unmet, kind, name, f.Text)
		} else {
			plan.Warn(apply.Note, kind, name, f.Text+"; "+f.Hint)
		}
	}
	return err
}
