package jsmodel_test

import (
	"encoding/json"
	"maps"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

type object = map[string]any

// agree fails the test if the model differs from its oracle.
func agree[T any](t *testing.T, what string, oracle, model T) {
	t.Helper()
	diff := cmp.Diff(oracle, model)
	if diff != "" {
		t.Errorf("%s (-oracle +model):\n%s", what, diff)
	}
}

// count logs the number of cases, and fails the test if there are none.
func count(t *testing.T, what string, n int) {
	t.Helper()
	t.Logf("%s: %d", what, n)
	if n == 0 {
		t.Fail()
	}
}

func encode(value any) string { return string(must.Get(json.Marshal(value))) }

// merge reads lists of JSON fields, without their braces. Later fields win.
func merge(fields ...string) object {
	all := object{}
	for _, text := range fields {
		must.OK(json.Unmarshal([]byte("{"+text+"}"), &all))
	}
	return all
}

// stream returns the configuration of the stream S, with further fields.
func stream(fields ...string) object {
	config := merge(`"name": "S", "subjects": ["s.*"], "storage": "memory"`)
	maps.Copy(config, merge(fields...))
	return config
}

// consumer returns the request that creates the consumer C, with further fields.
func consumer(fields ...string) string {
	config := merge(`"durable_name": "C", "ack_policy": "explicit"`)
	maps.Copy(config, merge(fields...))
	return encode(object{"stream_name": "S", "config": config})
}

// client has all permissions. It spells out its subjects, so that it does not depend on the model.
type client struct {
	*nats.Conn
	t *testing.T
}

func connect(t *testing.T, s *natstest.Server) client {
	return client{s.Connect(t, s.User(t, jwt.Permissions{})), t}
}

// answer has the parts of the server's answers that the tests look at.
type answer struct {
	Error          *server.ApiError
	Config         object
	State          server.StreamState
	Cluster        server.ClusterInfo
	Delivered      server.SequenceInfo
	AckFloor       server.SequenceInfo         `json:"ack_floor"`
	Groups         []server.PriorityGroupState `json:"priority_groups"`
	DeliverSubject string                      `json:"deliver_subject"`

	msg *nats.Msg
}

var unheard = &server.ApiError{Description: "no responders"}

// ask sends a request with headers such as "Name: value". That nobody listens counts as a refusal.
func (c client) ask(to, body string, headers ...string) answer {
	c.t.Helper()
	request := nats.NewMsg(to)
	request.Data = []byte(body)
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		request.Header.Set(name, value)
	}
	msg, err := c.RequestMsg(request, natstest.Patience)
	if err == nats.ErrNoResponders {
		return answer{Error: unheard, msg: &nats.Msg{}}
	}
	if err != nil {
		c.t.Fatalf("%s %s: %v", to, body, err)
	}
	a := answer{msg: msg}
	_ = json.Unmarshal(msg.Data, &a) // a stored message is no JSON
	return a
}

// do is ask for a request that must succeed. In a cluster, a new subscription may still have to spread.
func (c client) do(to, body string, headers ...string) answer {
	c.t.Helper()
	var a answer
	natstest.Until(c.t, "somebody listens to "+to, func() bool {
		a = c.ask(to, body, headers...)
		return a.Error != unheard
	})
	if a.Error != nil {
		c.t.Fatalf("%s %s: %v", to, body, a.Error)
	}
	return a
}

// tryCreate replaces the stream S. Only an update can seal it.
func (c client) tryCreate(config object) answer {
	c.ask("$JS.API.STREAM.DELETE.S", "")
	unsealed := maps.Clone(config)
	delete(unsealed, "sealed")
	a := c.ask("$JS.API.STREAM.CREATE.S", encode(unsealed))
	if a.Error == nil && config["sealed"] == true {
		return c.update(config)
	}
	return a
}

func (c client) create(config object) answer {
	c.t.Helper()
	a := c.tryCreate(config)
	if a.Error != nil {
		c.t.Fatalf("%s: %v", encode(config), a.Error)
	}
	return a
}

func (c client) update(config object) answer { return c.ask("$JS.API.STREAM.UPDATE.S", encode(config)) }

func (c client) info() answer { return c.ask("$JS.API.STREAM.INFO.S", "") }

func (c client) consumerInfo() answer { return c.ask("$JS.API.CONSUMER.INFO.S.C", "") }

func (c client) next(sub *nats.Subscription) *nats.Msg {
	c.t.Helper()
	return natstest.Must(sub.NextMsg(natstest.Patience))(c.t)
}
