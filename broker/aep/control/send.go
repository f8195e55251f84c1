package control

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/broker/aep/login"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// The codes of a Refusal (AEP-0004 §4 item 2).
const (
	Unauthorized = "unauthorized"
	Unsupported  = "unsupported"
	Ambiguous    = "ambiguous"
	NoRoute      = "no-route"
)

// Refusal is the error for a command that the relay rejects before it reaches a target. Nothing was stored.
type Refusal struct{ Code, Detail string }

func (r *Refusal) Error() string { return r.Code + ": " + r.Detail }

var (
	errAnonymous = &Refusal{Unauthorized, "control needs a token, also on localhost"}
	errForbidden = &Refusal{Unauthorized, "this login may not send this command to this session"}
	errNoRoute   = &Refusal{NoRoute, "no connected emitter claims the session"}
)

// IsRule reports whether an event adds or removes a rule. Such an event is stored for every receiver to read, and is not routed.
func IsRule(e *aep.Event) bool { return strings.HasPrefix(e.Type, "x.cotalctl.control.rule.") }

// Send stores a command for the one link that claims its session. If owner is not empty, only that party's claims count. The error is a
// *Refusal or comes from eventlog.Log.Send. A retried command is delivered again, so that the target repeats its acknowledgement.
func (r *Router) Send(ctx context.Context, l *login.Login, command *aep.Event, owner string) error {
	return r.SendQueued(ctx, l, command, owner, time.Now())
}

// SendQueued is Send for a command that was queued at arrived. The time in the queue counts towards Config.Grace, so that commands without
// a route do not delay later ones.
func (r *Router) SendQueued(ctx context.Context, l *login.Login, command *aep.Event, owner string, arrived time.Time) error {
	switch {
	case l.Anonymous:
		return errAnonymous
	case !command.IsCommand() || IsRule(command):
		return &Refusal{Unsupported, "events of this type are not routed"}
	case owner != "" && !r.mayCommand(l, command, owner):
		return errForbidden
	}
	claims, err := r.await(ctx, command.Session, owner, arrived)
	switch {
	case err != nil:
		return err
	case len(claims) == 0:
		return errNoRoute
	case !slices.ContainsFunc(claims, func(c *Claim) bool { return r.mayCommand(l, command, c.Party) }):
		return errForbidden
	case len(claims) > 1:
		return &Refusal{Ambiguous, fmt.Sprintf("%d connections claim the session", len(claims))}
	case claims[0].Anonymous:
		return &Refusal{Unauthorized, "the session's emitter is connected without a token"}
	case !claims[0].Accepts(command.Type):
		return &Refusal{Unsupported, "the type is not in the target's control.accepts"}
	}
	_, err = r.cfg.Log.Send(ctx, l, command, eventlog.Target{Owner: claims[0].Party, Link: claims[0].Link})
	if errors.Is(err, eventlog.ErrForbidden) {
		return errForbidden
	}
	return err
}

func (r *Router) mayCommand(l *login.Login, command *aep.Event, owner string) bool {
	subject, err := r.cfg.Space.Subject(command, owner, l.Party())
	return err == nil && l.MayPublish(subject)
}

// claimants returns owner's claims on a session, or all parties' claims if owner is empty. The channel closes when any claim is added.
func (r *Router) claimants(session, owner string) ([]*Claim, <-chan struct{}) {
	claims, added := r.claims.of(session)
	return joinShared(slices.DeleteFunc(claims, func(c *Claim) bool { return owner != "" && c.Party != owner })), added
}

// await returns the claims on a session. If there are none, it waits up to Config.Grace for one.
func (r *Router) await(ctx context.Context, session, owner string, since time.Time) ([]*Claim, error) {
	grace := time.After(r.cfg.Grace - time.Since(since))
	if err := r.Settle(ctx); err != nil {
		return nil, err
	}
	for {
		claims, added := r.claimants(session, owner)
		if len(claims) > 0 {
			return claims, nil
		}
		select {
		case <-added:
		case <-grace:
			claims, _ = r.claimants(session, owner)
			return claims, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// Settle waits for the other instances' claims if this instance has just started or reconnected, and so may know only some of them.
func (r *Router) Settle(ctx context.Context) error {
	if wait := time.Until(*r.settled.Load()); wait > 0 {
		if err := retry.Sleep(ctx, wait); err != nil {
			return err
		}
	}
	return nil
}
