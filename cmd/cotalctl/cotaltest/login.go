package cotaltest

import (
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/plane/api"
)

// Secret activates a principal, and returns its secret and the URL of the plane that takes it.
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
