package cotal

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/wire"
)

// OpenSession redeems a session grant and returns the caller's credential (SPEC 13.6). The serving instance gets its own with
// [Plane.AcceptSession]. presenter is a root credential that the caller has authenticated.
//
// The first write uses the grant up, even if a later one fails. A second redemption fails with [Conflict].
func (p *Plane) OpenSession(ctx context.Context, presenter Credential, grant []byte) (Access, error) {
	who, err := p.present(ctx, presenter)
	if err != nil {
		return Access{}, explain(err)
	}
	v, err := p.verifier(ctx)
	if err != nil {
		return Access{}, err
	}
	g, err := v.SessionGrant(who.Holder, grant)
	if err != nil {
		return Access{}, denied(err)
	}
	serving, err := p.observeInstance(ctx, Instance{g.Endpoint, g.Instance}, uint64(g.Epoch))
	if err != nil {
		return Access{}, explain(err)
	}
	s, err := p.createSession(ctx, g)
	if err != nil {
		return Access{}, explain(err)
	}
	c, err := p.issueSession(ctx, s, who.seen, serving)
	if err != nil {
		return Access{}, classify(errors.Join(err, p.abandonSession(context.WithoutCancel(ctx), s))).hint(hintNewGrant)
	}
	return sessionAccess(s, credentialOf(c)), nil
}

const hintNewGrant = "ask the endpoint for a new grant"

// createSession stores the session's entry, which uses up the grant.
func (p *Plane) createSession(ctx context.Context, g *wire.SessionGrant) (rows.Session, error) {
	return update(ctx, p, "session."+g.ID, func(s *rows.Session, revision uint64) (bool, error) {
		if revision != 0 {
			return false, refuse(Conflict, "the session grant was already redeemed").hint(hintNewGrant)
		}
		*s = rows.Session{ID: g.ID, Endpoint: g.Endpoint, Instance: g.Instance, Epoch: uint64(g.Epoch),
			Holder: g.Holder.Dot(), UID: g.Holder.LifecycleUID, CallerCred: derivedID("caller", g.ID), ServeCred: derivedID("serve", g.ID),
			State: rows.Issuing, Expires: time.UnixMilli(g.Expires).Unix()}
		if g.Target != (wire.Holder{}) {
			s.Target, s.TargetUID = g.Target.Dot(), g.Target.LifecycleUID
		}
		return true, nil
	})
}

// issueSession records both credentials, confirms both gates after that, and makes the session active. A barrier that freezes a
// gate later finds a credential of the session, and revokes both credentials through it.
func (p *Plane) issueSession(ctx context.Context, s rows.Session, holder, serving observed) (rows.Cred, error) {
	key, expires := "session."+s.ID, time.Unix(s.Expires, 0)
	c, err := p.mint(ctx, holder, holder.cred(s.CallerCred, expires, key))
	if err != nil {
		return c, err
	}
	if _, err := p.mint(ctx, serving, serving.cred(s.ServeCred, expires, key)); err != nil {
		return c, err
	}
	if err := p.finish(ctx, holder, c); err != nil {
		return c, err
	}
	_, err = update(ctx, p, key, func(s *rows.Session, revision uint64) (bool, error) {
		if revision == 0 {
			return false, errStale(key)
		} else if s.State != rows.Issuing {
			return false, refuse(Conflict, "the session became %s while it was being opened", s.State)
		}
		s.State = rows.Active
		return true, nil
	})
	return c, err
}

// abandonSession ends a session that could not be opened, and revokes its entries; the sweep evicts later. It ignores the revocation marks,
// because a concurrent close may have set them before the credentials had entries.
func (p *Plane) abandonSession(ctx context.Context, s rows.Session) error {
	if _, err := p.endSession(ctx, s.ID, rows.Closed); err != nil {
		return err
	}
	creds, err := p.existing(ctx, s.Creds()...)
	for _, c := range creds {
		err = errors.Join(err, p.revokeRow(ctx, c))
	}
	return err
}

// AcceptSession returns the server's credential for an active session. presenter is an authenticated credential from [Plane.MintInstance], for
// the instance that the session names. The call writes nothing and can be repeated.
func (p *Plane) AcceptSession(ctx context.Context, presenter Credential, id string) (Access, error) {
	s, c, err := p.party(ctx, presenter, id)
	if err != nil {
		return Access{}, explain(err)
	} else if c.Endpoint == "" {
		return Access{}, refuse(PermissionDenied, "only the serving instance gets the serving half of a session")
	}
	return p.servingHalf(ctx, s)
}

// AcceptSessionOf is [Plane.AcceptSession] for an instance that holds no credential, and that the caller has authenticated.
func (p *Plane) AcceptSessionOf(ctx context.Context, i Instance, epoch uint64, id string) (Access, error) {
	s, err := p.session(ctx, id)
	if err != nil {
		return Access{}, explain(err)
	} else if i != (Instance{s.Endpoint, s.Instance}) || epoch != s.Epoch {
		return Access{}, refuse(PermissionDenied, "the session belongs to another instance or epoch")
	}
	return p.servingHalf(ctx, s)
}

// ErrOpening is wrapped by the error for a session whose redemption has not finished.
var ErrOpening = errors.New("the session is still being opened")

func (p *Plane) servingHalf(ctx context.Context, s rows.Session) (Access, error) {
	if s.State == rows.Issuing {
		return Access{}, refuse(FailedPrecondition, "%w", ErrOpening)
	} else if s.State != rows.Active {
		return Access{}, refuse(FailedPrecondition, "the session is %s", s.State)
	}
	seen, err := p.observeInstance(ctx, Instance{s.Endpoint, s.Instance}, s.Epoch)
	if err != nil {
		return Access{}, explain(err)
	}
	c, err := p.Verify(ctx, Credential{ID: s.ServeCred, Principal: seen.principal, LifecycleUID: s.Instance, Endpoint: s.Endpoint})
	if err != nil {
		return Access{}, err
	}
	return sessionAccess(s, c), nil
}

// CheckParty succeeds if presenter is valid and belongs to the session: it is a root credential of the holder or the serving instance, or
// one of the session's two credentials.
func (p *Plane) CheckParty(ctx context.Context, presenter Credential, id string) error {
	_, _, err := p.party(ctx, presenter, id)
	return explain(err)
}

func (p *Plane) party(ctx context.Context, presenter Credential, id string) (s rows.Session, c Credential, err error) {
	if c, err = p.Verify(ctx, presenter); err != nil {
		return s, c, err
	}
	if s, err = p.session(ctx, id); err != nil {
		return s, c, err
	}
	holds := c.Endpoint == "" && c.LifecycleUID == s.UID
	serves := c.Endpoint == s.Endpoint && c.LifecycleUID == s.Instance
	entitled := slices.Contains(c.Sources, rows.Root) || slices.Contains(c.Sources, "session."+id)
	if !entitled || !holds && !serves {
		return s, c, refuse(PermissionDenied, "credential %s of %s does not belong to this session", c.ID, c.Principal)
	}
	return s, c, nil
}

func (p *Plane) session(ctx context.Context, id string) (rows.Session, error) {
	if err := checkID("sessionId", id); err != nil {
		return rows.Session{}, err
	}
	s, revision, err := get[rows.Session](ctx, p.auth, "session."+id)
	if err == nil && revision == 0 {
		err = refuse(NotFound, "no session with this id has been opened")
	}
	return s, err
}

func sessionAccess(s rows.Session, c Credential) Access {
	who, _ := wire.ParsePrincipal(c.Principal) // validated when the entry was parsed
	params := Params{"endpoint": s.Endpoint, "sessionId": s.ID, "epoch": strconv.FormatUint(s.Epoch, 10),
		"owner": who.Owner, "actor": who.Actor, "credential": c.ID}
	if c.Endpoint != "" {
		return Access{c, "session-serve", params}
	}
	params["uid"] = c.LifecycleUID
	return Access{c, "session-caller", params}
}
