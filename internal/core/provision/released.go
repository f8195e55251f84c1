package provision

import (
	"context"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// The product does not use the names in this file. Programs reach them through the public API, so they stay.

// Risk is harm that a step can do, in the plan of a policy up to 1.0.0. Package assess computes that now.
type Risk struct {
	Text     string
	Measured string  // Text with figures, or ""
	Harmless bool    // the figures show that nothing is lost
	Widens   bool    // true if the step grants more access; false if it can lose messages
	Messages *uint64 // the number of messages at stake, or nil
	AskedFor bool    // the policy turns on a flag that no server turns off
}

// Drift counts the actions that repair something.
func (p *Plan) Drift() int { return len(slice.Filter(p.Actions, Action.Repairs)) }

// HoldsNoneAfter reports whether a stream is known to have no message of some subjects after a sequence.
func (s *Session) HoldsNoneAfter(ctx context.Context, account, stream string, seq uint64, subjects []string) (none bool) {
	return FirstAfter(ctx, s, account, stream, []Search{{seq, subjects}})[0] == NoMessage
}

// MayHoldAfter is the opposite of [Session.HoldsNoneAfter].
func (s *Session) MayHoldAfter(ctx context.Context, account, stream string, seq uint64, subjects []subject.Pattern) bool {
	return !s.HoldsNoneAfter(ctx, account, stream, seq, slice.Map(subjects, func(p subject.Pattern) string { return string(p) }))
}
