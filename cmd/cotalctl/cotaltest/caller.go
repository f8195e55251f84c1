package cotaltest

import (
	"context"

	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Caller calls the endpoint delivery without package cotal. Its connection has direct reads.
type Caller struct{ *rail.Caller }

// Caller connects as an agent in any lifecycle, whether the plane knows it or not.
func (s *Space) Caller(who ep.Caller) Caller {
	s.t.Helper()
	p := who.Principal()
	nc := s.Dial("agent", "space", map[string]any{"owner": p.Owner, "actor": p.Actor, "uid": who.UID})
	return Caller{Must(rail.NewCaller(nc, Name, who))(s.t)}
}

// Ask calls a command of the endpoint delivery once. result may be nil.
func (c Caller) Ask(ctx context.Context, command string, args, result any) error {
	answer, err := c.Call(ctx, rail.Call{Op: ep.DeliveryContract().Commands[command].Op(ep.Delivery), Mode: ep.Self, Args: args})
	if err != nil || result == nil {
		return err
	}
	return ep.Unmarshal(answer.Data, result)
}
