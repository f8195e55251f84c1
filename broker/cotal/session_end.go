package cotal

import (
	"context"
	"fmt"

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
	all, err := p.scanOpen(ctx, "session.*", &p.settledSessions, func(r ledger.Row) bool {
		s, err := rows.Parse[rows.Session](r)
		return err != nil || !s.CallerRevoked || !s.ServeRevoked
	})
	if err != nil {
		return explain(fmt.Errorf("find sessions: %w", err))
	}
	return eachRow(all, func(r ledger.Row) error { return p.sweepSession(ctx, r) })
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

// SessionEnd returns why a session has ended, as an end frame would (SPEC 13.6), or "" while it lasts. credentialID must be
// one of the session's two, and may be revoked. The end of the holder's own lifecycle or process counts as closed.
func (p *Plane) SessionEnd(ctx context.Context, credentialID, id string) (string, error) {
	s, err := p.session(ctx, id)
	switch {
	case err != nil:
		return "", explain(err)
	case credentialID != s.CallerCred && credentialID != s.ServeCred:
		return "", refuse(PermissionDenied, "credential %.80s does not belong to this session", credentialID)
	case !s.Ended():
		return "", nil
	case s.State == rows.Closed:
		return wire.EndClosed, nil
	case s.State == rows.Expired:
		return wire.EndExpired, nil
	}
	reason, err := p.barrierReason(ctx, s)
	return reason, explain(err)
}

// barrierReason returns the end reason for a session that a takeover or retirement has ended. The reason depends on whose epoch ended.
func (p *Plane) barrierReason(ctx context.Context, s rows.Session) (string, error) {
	if target, err := wire.ParsePrincipal(s.Target); err == nil && s.State == rows.Retired {
		if _, err := p.current(ctx, wire.Holder{Principal: target, LifecycleUID: s.TargetUID}); CodeOf(err) == Expired {
			return wire.EndTargetDespawn, nil
		} else if err != nil {
			return "", err
		}
	}
	g, err := p.instanceGate(ctx, Instance{s.Endpoint, s.Instance})
	if err != nil {
		return "", err
	} else if g.State != rows.Open || g.Epoch != s.Epoch {
		return wire.EndManagerRestart, nil
	}
	return wire.EndClosed, nil
}

// endSession makes a session terminal and returns its credentials.
func (p *Plane) endSession(ctx context.Context, id, state string) ([]rows.Cred, error) {
	s, err := update(ctx, p, "session."+id, func(s *rows.Session, revision uint64) (bool, error) {
		if revision == 0 {
			return false, fmt.Errorf("session.%s: %w: it is missing", id, ledger.ErrCorrupt)
		} else if s.Ended() {
			return false, nil
		}
		s.State = state
		return true, nil
	})
	if err != nil || s.CallerRevoked && s.ServeRevoked {
		return nil, err
	}
	return p.existing(ctx, s.Creds()...)
}

func (p *Plane) markSessions(ctx context.Context, ids []string) error {
	for _, id := range ids {
		_, err := update(ctx, p, "session."+id, func(s *rows.Session, _ uint64) (bool, error) {
			marked := s.CallerRevoked && s.ServeRevoked
			s.CallerRevoked, s.ServeRevoked = true, true
			return !marked, nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
