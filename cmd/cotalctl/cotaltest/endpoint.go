package cotaltest

import (
	"context"
	"crypto/rand"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/registration"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/creds"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Endpoint registers a further instance of an endpoint, and returns its credential file.
func (s *Space) Endpoint(def ep.Definition) []byte {
	s.t.Helper()
	return s.EndpointWith(def, nil)
}

// EndpointWith is [Space.Endpoint] with parameters of the profile agent, for the instance's own agent.
func (s *Space) EndpointWith(def ep.Definition, params map[string]any) []byte {
	s.t.Helper()
	return Must(s.Register(def, strings.ToLower(rand.Text()[:12]), params))(s.t)
}

// Register registers def and the instance with that name or id. An instance that exists already gets a new credential file.
func (s *Space) Register(def ep.Definition, instance string, params map[string]any) ([]byte, error) {
	out, err := api.AddEndpoint.Call(s.env.Context, s.operator, api.Registration{Definition: def, Instance: instance, Params: params, Creds: true})
	return []byte(out.Creds), err
}

// TakeoverInstance ends the epoch of the instance with that name or id, and returns the credential file for the next epoch.
func (s *Space) TakeoverInstance(endpoint, instance string) []byte {
	s.t.Helper()
	in := api.InstanceOperation{InstanceName: api.InstanceName{Endpoint: endpoint, Instance: instance}, Creds: true}
	return []byte(Must(api.TakeoverInstance.Call(s.env.Context, s.operator, in))(s.t).Creds)
}

// RemoveInstance retires the instance with that name or id, or all if it is "".
func (s *Space) RemoveInstance(endpoint, instance string) error {
	_, err := api.RemoveEndpoint.Call(s.env.Context, s.operator, api.InstanceName{Endpoint: endpoint, Instance: instance})
	return err
}

// Grant returns an item for an agent's parameter "capabilities": the given commands (or all), in the modes self, owner, child and any.
func Grant(def ep.Definition, commands ...string) map[string]any {
	return GrantInstance(def, "", commands...)
}

// GrantInstance is like [Grant], and also allows calls addressed to the instance with that id.
func GrantInstance(def ep.Definition, instance string, commands ...string) map[string]any {
	c, _, err := def.Build()
	if err != nil {
		panic(err)
	}
	capability, err := registration.Capability(c, registration.Call{Endpoint: def.Endpoint, Commands: commands, Instance: instance, Any: true})
	if err != nil {
		panic(err)
	}
	return capability
}

// InstanceOf returns the id of the instance that a credential file is for.
func (s *Space) InstanceOf(file []byte) string {
	s.t.Helper()
	return Must(creds.Parse(file))(s.t).Users[1].Tag("instance")
}

// DialInstance connects as any incarnation of an endpoint with an action, even one that no ledger knows or evicts.
func (s *Space) DialInstance(account, endpoint string, self ep.Incarnation) *nats.Conn {
	s.t.Helper()
	return s.Dial("endpoint-serve", account, map[string]any{"endpoint": endpoint, "instance": self.Instance, "timers": true,
		"epoch": strconv.FormatUint(self.Epoch, 10), "commands": []any{map[string]any{"name": "any", "class": "journal", "action": true}}})
}

// Run runs a service until stop is called or the test ends, and returns once it is ready. stop returns the error of [cotal.Service.Run].
func Run(t testing.TB, service *cotal.Service) (stop func() error) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- service.Run(ctx) }()
	stop = sync.OnceValue(func() error { cancel(); return <-ended })
	t.Cleanup(func() { _ = stop() })
	select {
	case <-service.Ready():
	case err := <-ended:
		ended <- err // put the error back for stop to read
		t.Fatal(err)
	}
	return stop
}
