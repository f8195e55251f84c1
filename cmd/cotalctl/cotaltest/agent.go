package cotaltest

import (
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/plane/api"
	"github.com/cotalctl/cotalctl/cotal"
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
	c := Must(cotal.Connect(s.URL, append(more, cotal.Credentials(creds))...))(s.t)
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
