package cotaltest

import (
	"context"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Activate activates a principal with parameters of the profile agent, and returns its credential file.
func (s *Space) Activate(name string, params map[string]any) []byte {
	s.t.Helper()
	in := api.Activation{Operation: api.Operation{Who: api.Who{Name: name}, Creds: true}, Grants: api.Grants{Params: params}}
	return []byte(Must(api.Activate.Call(s.env.Context, s.operator, in))(s.t).Creds)
}

// Connect connects with a credential file, until the test ends.
func (s *Space) Connect(creds []byte, more ...cotal.Option) *cotal.Conn {
	s.t.Helper()
	options := append([]cotal.Option{cotal.NATS(nats.Timeout(time.Minute)), cotal.Credentials(creds)}, more...)
	c := Must(cotal.Connect(s.URL, options...))(s.t)
	s.t.Cleanup(c.Close)
	return c
}

// Agent is [Space.Activate] and [Space.Connect].
func (s *Space) Agent(name string, params map[string]any) *cotal.Conn {
	s.t.Helper()
	return s.Connect(s.Activate(name, params))
}

// Retire asks the plane to retire a principal.
func (s *Space) Retire(name string) error {
	_, err := api.Retire.Call(s.env.Context, s.operator, api.Operation{Who: api.Who{Name: name}})
	return err
}

// Secret activates a principal, and returns its secret and the URL of the plane that accepts it.
func (s *Space) Secret(name string, params map[string]any) (secret, plane string) {
	s.t.Helper()
	in := api.Activation{Operation: api.Operation{Who: api.Who{Name: name}, Secret: true}, Grants: api.Grants{Params: params}}
	return Must(api.Activate.Call(s.env.Context, s.operator, in))(s.t).Secret, s.plane.URL()
}

// ActivateFor is [Space.Activate] with a credential that expires after ttl.
func (s *Space) ActivateFor(name string, ttl time.Duration) []byte {
	s.t.Helper()
	in := api.Activation{Operation: api.Operation{Who: api.Who{Name: name}, Creds: true, TTL: ttl}}
	return []byte(Must(api.Activate.Call(s.env.Context, s.operator, in))(s.t).Creds)
}

// Caller calls the endpoint named "delivery" without package cotal. Its connection may read from JetStream directly.
type Caller struct{ *rail.Caller }

// Caller connects as an agent in any lifecycle, whether the plane knows it or not.
func (s *Space) Caller(who ep.Caller) Caller {
	s.t.Helper()
	p := who.Principal()
	nc := s.Dial("agent", "space", map[string]any{"owner": p.Owner, "actor": p.Actor, "uid": who.UID})
	return Caller{Must(rail.NewCaller(nc, Name, who))(s.t)}
}

// Ask calls a command of the endpoint named "delivery", without retries. result may be nil.
func (c Caller) Ask(ctx context.Context, command string, args, result any) error {
	answer, err := c.Call(ctx, rail.Call{Op: ep.DeliveryContract().Commands[command].Op(ep.Delivery), Mode: ep.Self, Args: args})
	if err != nil || result == nil {
		return err
	}
	return ep.Unmarshal(answer.Data, result)
}
