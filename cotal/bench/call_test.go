//go:build bench

package bench

import (
	"context"
	"encoding/json"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/timing"
	"github.com/cotalctl/cotalctl/wire/ep"
)

type throw struct {
	Sides int    `json:"sides"`
	Label string `json:"label"`
}

type thrown struct {
	Rolled int `json:"rolled"`
}

// callWays returns a plain request, a call on the class rail, one on the instance rail, and one that needs a new subscription.
func callWays(t testing.TB) (plain, class, instance, fresh func() error) {
	def := ep.Definition{Endpoint: "com.acme.dice", Commands: []ep.CommandDefinition{{Declaration: ep.Declaration{Name: "roll"},
		Input: json.RawMessage(`{"type":"object","required":["sides"],"additionalProperties":false,
			"properties":{"sides":{"type":"integer","minimum":2},"label":{"type":"string","maxLength":64}}}`),
		Output: json.RawMessage(`{"type":"object","required":["rolled"],"properties":{"rolled":{"type":"integer","minimum":1}}}`)}}}
	s := cotaltest.New(t, cotaltest.Options{})
	s.Services()
	service := cotaltest.Must(s.Connect(s.Endpoint(def)).Serve(t.Context(), &def))(t)
	service.Handle("roll", func(_ context.Context, r *cotal.Request) (any, error) {
		var in throw
		err := r.Decode(&in)
		return thrown{in.Sides}, err
	})
	cotaltest.Run(t, service)
	alice := s.Agent("alice", map[string]any{"capabilities": []any{cotaltest.GrantInstance(def, service.Self.Instance)}})
	dice := cotaltest.Must(alice.Endpoint(t.Context(), def.Endpoint))(t)
	call := func(opts ...cotal.CallOption) func() error {
		return func() error { return dice.Call(context.Background(), "roll", throw{6, "first"}, new(thrown), opts...) }
	}
	return plainRequest(t), call(), call(cotal.OnInstance(service.Self.Instance)), call(cotal.ID("own"))
}

// plainRequest sends the same arguments and result as JSON, with no envelope and no schema. No profile of a space may do that, so
// it has a server of its own.
func plainRequest(t testing.TB) func() error {
	server := natstest.Start(t)
	granted := jwt.Permission{Allow: []string{"dice.roll", "_INBOX.>"}}
	user := server.User(t, jwt.Permissions{Pub: granted, Sub: granted})
	asking, answering := server.Connect(t, user), server.Connect(t, user)
	cotaltest.Must(answering.QueueSubscribe("dice.roll", "dice", func(msg *nats.Msg) {
		var in throw
		_ = json.Unmarshal(msg.Data, &in) // errors are ignored here because the caller checks the answer
		out, _ := json.Marshal(thrown{in.Sides})
		_ = msg.Respond(out)
	}))(t)
	cotaltest.OK(t, answering.Flush())
	return func() error {
		in, _ := json.Marshal(throw{6, "first"})
		msg, err := asking.Request("dice.roll", in, time.Minute)
		if err != nil {
			return err
		}
		return json.Unmarshal(msg.Data, new(thrown))
	}
}

func BenchmarkCalls(b *testing.B) {
	plain, class, instance, fresh := callWays(b)
	timing.Turns(b, 9, timing.Ways{
		"plain/1": timing.Load(1, 2000, plain), "plain/16": timing.Load(16, 1000, plain),
		"class/1": timing.Load(1, 2000, class), "class/16": timing.Load(16, 500, class),
		"instance/1": timing.Load(1, 2000, instance), "instance/16": timing.Load(16, 500, instance),
		"nonce/1": timing.Load(1, 2000, fresh), "nonce/16": timing.Load(16, 300, fresh),
	})
}
