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

func TestTimingCalls(t *testing.T) {
	timing.Measuring(t)
	plain, class, instance, fresh := callWays(t)
	took := timing.Medians(timing.P50(t, 2000, plain), timing.P50(t, 2000, class), timing.P50(t, 2000, instance), timing.P50(t, 2000, fresh))
	rates := timing.Medians(timing.Rate(t, 16, 1000, plain), timing.Rate(t, 16, 500, class), timing.Rate(t, 16, 500, instance), timing.Rate(t, 16, 300, fresh))
	timing.Report(t, "Calls", "A client calls a `Service` with `Endpoint.Call`. The arguments are validated against their schema once, and the result twice.\n"+
		"Client, server and service run in one process. The baseline is a plain NATS request that carries the same arguments and result as JSON,\n"+
		"between two users whose permissions the server checks.\n", "plain NATS request",
		timing.Figure{What: "class rail, p50, µs", Got: took[1], Beside: took[0], AtMost: 3.5},
		timing.Figure{What: "class rail, 16 callers, calls/s", Got: rates[1], Beside: rates[0], AtLeast: 0.15},
		timing.Figure{What: "instance rail, p50, µs", Got: took[2], Beside: took[0], AtMost: 2.2},
		timing.Figure{What: "instance rail, 16 callers, calls/s", Got: rates[2], Beside: rates[0], AtLeast: 0.35},
		timing.Figure{What: "class rail with a new nonce for each call, p50, µs", Got: took[3], Beside: took[0]},
		timing.Figure{What: "class rail with a new nonce for each call, 16 callers, calls/s", Got: rates[3], Beside: rates[0]})
}

// BenchmarkCalls exists for CPU and memory profiling.
func BenchmarkCalls(b *testing.B) {
	plain, class, instance, _ := callWays(b)
	for name, op := range map[string]func() error{"plain": plain, "class": class, "instance": instance} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			b.SetParallelism(8)
			b.RunParallel(func(pb *testing.PB) {
				for pb.Next() {
					if err := op(); err != nil {
						b.Error(err)
					}
				}
			})
		})
	}
}
