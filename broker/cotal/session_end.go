package cotal

import (
	"context"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"

	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/wire"
)

// CloseSession ends a session, revokes both credentials and evicts both connections. It can be repeated, and
// [Plane.SweepSessions] finishes what it has begun. For anyone but the operator, call [Plane.CheckParty] first.
func (p *Plane) CloseSession(ctx context.Context, id string) error {
	if _, err := p.session(ctx, id); err != nil {
		return explain(err)
	}
	return explain(p.revoke(ctx, revocation{sessions: []string{id}, sessionState: rows.Closed}))
}

// SweepSessions ends the sessions that have expired or whose target has retired, and finishes those that have ended without both
// revocation marks. Call it on a timer. A session that fails does not hold up the others.
func (p *Plane) SweepSessions(ctx context.Context) error {
	all, err := p.config.Claim.ScanLedger(ctx, "session.*")
	if err != nil {
		return explain(fmt.Errorf("find sessions: %w", err))
	}
	errs := make([]error, len(all))
	var g errgroup.Group
	g.SetLimit(parallel)
	for i, r := range all {
		g.Go(func() error {
			errs[i] = p.sweepSession(ctx, r)
			return nil
		})
	}
	return explain(errors.Join(g.Wait(), errors.Join(errs...)))
}

func (p *Plane) sweepSession(ctx context.Context, r ledger.Row) error {
	s, err := rows.Parse[rows.Session](r)
	if err != nil || s.CallerRevoked && s.ServeRevoked {
		return err
	}
	state, err := p.dueState(ctx, s)
	if err != nil || state == "" {
		return err
	}
	return p.revoke(ctx, revocation{sessions: []string{s.ID}, sessionState: state})
}

// dueState returns the state in which a session must end now, or "" if it continues. No session expires while the plane's clock disagrees
// with the broker's.
func (p *Plane) dueState(ctx context.Context, s rows.Session) (string, error) {
	if s.Ended() {
		return s.State, nil
	}
	if target, err := wire.ParsePrincipal(s.Target); err == nil && s.Expires > p.config.Now().Unix() {
		if _, err := p.current(ctx, wire.Holder{Principal: target, LifecycleUID: s.TargetUID}); CodeOf(err) != Expired {
			return "", err
		}
		return rows.Retired, nil
	}
	if now, err := p.now(ctx); err != nil || s.Expires > now.Unix() {
		return "", err
	}
	return rows.Expired, nil
}
