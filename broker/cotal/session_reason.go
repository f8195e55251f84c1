package cotal

import (
	"context"

	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/wire"
)

// SessionEnd returns why a session has ended, as an end frame would (SPEC 13.6), or "" while it lasts. credentialID must be
// one of the session's two, and may be revoked. The end of the holder's own lifecycle or process counts as closed.
func (p *Plane) SessionEnd(ctx context.Context, credentialID, id string) (string, error) {
	s, err := p.session(ctx, id)
	switch {
	case err != nil:
		return "", explain(err)
	case credentialID != s.CallerCred && credentialID != s.ServeCred:
		return "", refuse(PermissionDenied, "credential %.80s is no party to the session", credentialID)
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

// barrierReason returns the end reason for a session that a takeover or retirement has ended. The reason depends on which party it hit.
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
