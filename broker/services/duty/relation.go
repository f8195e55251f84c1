package duty

import (
	"context"
	"time"

	"github.com/cotalctl/cotalctl/wire/ep"
)

// relationWait is short, because an endpoint's other submissions wait meanwhile.
const relationWait = 5 * time.Second

// Relations is a [Plane] that knows who has spawned whom, and each lifecycle's current grants.
type Relations interface {
	Relation(ctx context.Context, r ep.Relation) (ep.Related, error)
}

// CheckRelation refuses unless the plane confirms a relation now. It also refuses if the plane does not answer (§13.2).
func (e *Env) CheckRelation(ctx context.Context, r ep.Relation) error {
	plane, ok := e.Plane.(Relations)
	if !ok {
		return ep.Refuse(ep.PermissionDenied, "the mode %s cannot be verified without an authority plane", r.Mode)
	}
	bounded, cancel := context.WithTimeout(ctx, relationWait)
	defer cancel()
	switch answer, err := plane.Relation(bounded, r); {
	case ctx.Err() != nil:
		return ctx.Err()
	case err != nil:
		e.Log.Warn("no answer about a relation", "mode", r.Mode, "caller", r.Caller.ID, "error", err.Error())
		return ep.Refuse(ep.Unavailable, "the mode %s cannot be verified, because the authority plane does not answer", r.Mode)
	case !answer.Holds:
		return ep.Refuse(ep.PermissionDenied, "%s", answer.Why)
	}
	return nil
}
